//! The full check, as CI runs it: which stages, in which order, and what each failure asks for.
//!
//! The cheap stages come first. Most share one target folder, so that one does not build again what another has built. The stages with
//! builds of their own come last: those builds run in the background until then.

use crate::Outcome;
use crate::bodies;
use crate::book;
use crate::compat;
use crate::dependencies;
use crate::fuzz;
use crate::install;
use crate::junit::{self, counted};
use crate::mutants;
use crate::stage::{Count, Failed, Stage, run_all, shown, succeed};
use crate::tools;
use crate::workspace::{Workspace, metadata, packages, targets};
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

/// The quick check runs only the unit tests of these: their other tests compile, kill processes or wait for servers.
const SLOW_PACKAGES: &[&str] =
    &["saga-tests", "saga-crash", "saga-faults", "saga-postgres", "saga-nats", "process-order"];

/// A little fewer than the workspace has. If fewer pass, a filter or a feature has hidden some.
const FEWEST_TESTS: u64 = 865;
const FEWEST_QUICK_TESTS: u64 = 380;
const FEWEST_DOCTESTS: u64 = 35;

/// The README's main job: what a newcomer runs first.
const MAIN_JOB: &str = "approval";

const FORMAT: Stage = Stage {
    name: "format",
    about: "every file is as rustfmt writes it",
    remedy: "run `cargo fmt --all`",
    prebuild: None,
    run: |workspace| one(succeed(workspace.cargo(&["fmt", "--all", "--check"]))),
};

const DEPENDENCIES: Stage = Stage {
    name: "dependencies",
    about: "sources and licences are those that CONTRIBUTING.md allows",
    remedy: "take another crate, or bring the case for this one under \"Dependencies\" in CONTRIBUTING.md",
    prebuild: None,
    run: |workspace| one(dependencies::check(workspace)),
};

const LINTS: Stage = Stage {
    name: "lints",
    about: "no warning: every target with every feature, and the libraries as they are by default",
    remedy: "mend what clippy names; an `#[allow]` needs its reason beside it",
    prebuild: None,
    run: |workspace| {
        let mut all = workspace.cargo(&["clippy"]);
        all.args(workspace.selected()).args(["--all-targets", "--all-features", "--", "-D", "warnings"]);
        let by_default = ["clippy", "-p", "saga-core", "-p", "typed-sagas", "--", "-D", "warnings"];
        one(succeed(all).and_then(|()| match workspace.only {
            Some(_) => Ok(()),
            None => succeed(workspace.cargo(&by_default)),
        }))
    },
};

const DOCUMENTATION: Stage = Stage {
    name: "documentation",
    about: "every public item is documented and every link leads somewhere",
    remedy: "mend the doc comment that rustdoc names",
    prebuild: None,
    run: |workspace| one(documentation(workspace)),
};

const TESTS: Stage = Stage {
    name: "tests",
    about: "unit, compile-fail, crash and end-to-end tests",
    remedy: "run one alone: `cargo test -p <crate> --all-features <name>`; if a golden changed on purpose: `cargo xtask bless`",
    prebuild: None,
    run: tests,
};

const QUICK_TESTS: Stage = Stage {
    name: "tests",
    about: "all but the compile-fail, crash, server, browser and end-to-end tests",
    remedy: "run one alone: `cargo test -p <crate> --all-features <name>`",
    prebuild: None,
    run: quick_tests,
};

const WITHOUT_TLS: Stage = Stage {
    name: "without tls",
    about: "the PostgreSQL store without its feature `tls` refuses an encrypted address",
    remedy: "run `cargo test -p saga-postgres encrypted`",
    prebuild: None,
    run: without_tls,
};

const DOCTESTS: Stage = Stage {
    name: "doctests",
    about: "the examples in the documentation compile and run",
    remedy: "run one crate alone: `cargo test --doc -p <crate>`",
    prebuild: None,
    run: doctests,
};

const COMPAT: Stage = Stage {
    name: "compat",
    about: "what was written for earlier releases compiles and works",
    remedy: "keep the old name as a deprecated alias, or write a migration: see tests/compat/README.md; alone: `cargo xtask compat`",
    prebuild: None,
    run: compat::check,
};

const INSTALL: Stage = Stage {
    name: "install",
    about: "a stranger installs the library and runs the README's program",
    remedy: "run `cargo xtask install-check` and mend what it says; it leaves its folder in the temporary one",
    prebuild: None,
    run: |workspace| one(install::check(workspace, install::Installations::OneFromEachSource)),
};

const FUZZ: Stage = Stage {
    name: "fuzz",
    about: "libFuzzer finds no bytes that break a promise, within a few seconds for each target",
    remedy: "replay what it found with the command that it names; mend it, and put the file into fuzz/corpus",
    prebuild: Some(|workspace| fuzz::build_command(workspace).ok()),
    run: |workspace| fuzz::check(workspace).map(|passed| Count { passed, failed: 0 }).map_err(Failed::from),
};

const MUTANTS: Stage = Stage {
    name: "mutants",
    about: "the simulator finds every fault that is put into the core on purpose",
    remedy: "a fault that is not found is a gap in the simulator: give it the rule that is missing; see \"Faults in the core\" in CONTRIBUTING.md",
    prebuild: Some(|workspace| mutants::build_command(workspace).ok()),
    run: |workspace| mutants::check(workspace).map(|passed| Count { passed, failed: 0 }).map_err(Failed::from),
};

const BODIES: Stage = Stage {
    name: "bodies",
    about: "no saga body of some hundred that are written by chance compiles and breaks the order of its steps",
    remedy: "make the body that it prints a case of tests/ui/fail, and have the macro or the order rules refuse it",
    prebuild: Some(|workspace| bodies::build_command(workspace).ok()),
    run: |workspace| {
        // The chore writes more of them.
        let options = bodies::Options { count: 200, ..bodies::Options::default() };
        bodies::check(workspace, &options).map(|passed| Count { passed, failed: 0 }).map_err(Failed::from)
    },
};

const BOOK: Stage = Stage {
    name: "book",
    about: "the book builds, and every Rust snippet in it is a file that cargo compiles",
    remedy: "include a compiled file: see \"The book\" in CONTRIBUTING.md",
    prebuild: Some(tools::mdbook_build_command),
    run: |workspace| one(book::check(workspace).and_then(|()| book::build(workspace))),
};

const MAIN: Stage = Stage {
    name: "main job",
    about: "what the README promises first",
    remedy: "run `cargo run -p approval` and mend what it says",
    prebuild: None,
    run: |workspace| one(main_job(workspace)),
};

/// What of the check is asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Part {
    /// Everything, from this stage on if it is given.
    All { from: Option<String> },
    /// All but the slow stages.
    Quick,
    /// What concerns one crate.
    Package(String),
}

const ALL: &[Stage] = &[
    FORMAT,
    DEPENDENCIES,
    LINTS,
    DOCUMENTATION,
    TESTS,
    WITHOUT_TLS,
    DOCTESTS,
    COMPAT,
    MAIN,
    INSTALL,
    FUZZ,
    MUTANTS,
    BODIES,
    BOOK,
];

/// Runs the check.
pub(crate) fn run(mut workspace: Workspace, part: &Part) -> Outcome<()> {
    let left_out = |run: &[Stage]| -> Vec<&'static str> {
        ALL.iter().map(|stage| stage.name).filter(|name| run.iter().all(|stage| stage.name != *name)).collect()
    };
    workspace.incremental = !matches!(part, Part::All { .. });
    match part {
        Part::All { from } => {
            let first = from.as_ref().map_or(Some(0), |from| ALL.iter().position(|stage| stage.name == from));
            let stages = first.and_then(|first| ALL.get(first..)).ok_or_else(|| {
                let names: Vec<&str> = ALL.iter().map(|stage| stage.name).collect();
                format!("there is no stage `{}`; there are: {}", from.as_deref().unwrap_or_default(), names.join(", "))
            })?;
            run_all(&workspace, stages, &left_out(stages))
        }
        Part::Quick => {
            let stages = [FORMAT, LINTS, QUICK_TESTS];
            let left_out: Vec<&str> = left_out(&stages).into_iter().chain(["the slow tests"]).collect();
            run_all(&workspace, &stages, &left_out)
        }
        Part::Package(package) => {
            if !workspace.has(package) {
                return Err(format!("the workspace has no crate `{package}`"));
            }
            workspace.only = Some(package.clone());
            let without_tls = (package == "saga-postgres").then_some(WITHOUT_TLS);
            let doctests = workspace.has_library(package).then_some(DOCTESTS);
            let stages: Vec<Stage> = [FORMAT, LINTS, TESTS].into_iter().chain(without_tls).chain(doctests).collect();
            run_all(&workspace, &stages, &["what concerns other crates"])
        }
    }
}

fn one(result: Outcome<()>) -> Result<Count, Failed> {
    result.map(|()| Count::ONE).map_err(Failed::from)
}

fn documentation(workspace: &Workspace) -> Outcome<()> {
    // With `--examples` cargo chooses the features that `lints` has checked the dependencies with. It then documents only the targets that are named.
    let mut doc = workspace.cargo(&["doc", "--workspace", "--all-features", "--no-deps", "--lib", "--examples"]);
    for package in packages(&metadata(&workspace.root, &["--no-deps"])?) {
        let library = targets(package).find(|target| target["kind"][0] == "lib");
        let programs = targets(package).filter(|target| target["kind"][0] == "bin" && target["doc"] == true);
        for name in programs.filter_map(|program| program["name"].as_str()) {
            // As by default: a program with the name of its library would overwrite the library's pages.
            if library.is_none_or(|library| library["name"] != name.replace('-', "_")) {
                doc.args(["--bin", name]);
            }
        }
    }
    doc.env("RUSTDOCFLAGS", "-D warnings");
    succeed(doc)
}

/// Refuses a run of the whole workspace in which too few tests passed.
fn at_least(workspace: &Workspace, fewest: u64, count: Count) -> Result<Count, Failed> {
    if workspace.only.is_some() || count.passed >= fewest {
        return Ok(count);
    }
    let why = format!("fewer than {fewest} tests ran; if you removed some, lower the number in xtask/src/suite.rs");
    Err(Failed { why, count })
}

fn nextest(workspace: &Workspace) -> Outcome<Command> {
    tools::nextest(workspace)?;
    // Many tests wait for leases and servers: one more than there are processors uses the time.
    let threads = std::thread::available_parallelism().map_or(2, |processors| processors.get() + 1).to_string();
    Ok(workspace.cargo(&["nextest", "run", "--test-threads", &threads]))
}

fn tests(workspace: &Workspace) -> Result<Count, Failed> {
    tools::programs(workspace)?;
    let mut command = nextest(workspace)?;
    command.arg("--all-features").args(workspace.selected());
    at_least(workspace, FEWEST_TESTS, counted(&workspace.target, command)?)
}

fn quick_tests(workspace: &Workspace) -> Result<Count, Failed> {
    tools::postgres()?;
    let mut command = nextest(workspace)?;
    // Naming the fast test programs saves building the slow ones. `--exclude` would change the features, and so build the dependencies again.
    command.args(["--all-features", "--workspace", "--lib", "--bins"]);
    let metadata = metadata(&workspace.root, &["--no-deps"])?;
    let fast = packages(&metadata).filter(|package| SLOW_PACKAGES.iter().all(|slow| package["name"] != *slow));
    let tests = fast.flat_map(targets).filter(|target| target["kind"][0] == "test");
    command.args(tests.filter_map(|test| test["name"].as_str()).flat_map(|name| ["--test", name]));
    // A slow package may have a test program of the same name.
    let slow: Vec<String> = SLOW_PACKAGES.iter().map(|package| format!("package({package})")).collect();
    command.args(["-E", &format!("not (kind(test) & ({})) & not test(/^browser::/)", slow.join(" | "))]);
    at_least(workspace, FEWEST_QUICK_TESTS, counted(&workspace.target, command)?)
}

/// Any build of the whole workspace has `tls`, because the command asks for it.
fn without_tls(workspace: &Workspace) -> Result<Count, Failed> {
    tools::postgres()?;
    let mut command = nextest(workspace)?;
    // The profile `dev` optimises nothing. The filter makes nextest fail if the feature is on after all.
    command.args(["--cargo-profile", "dev", "--package", "saga-postgres", "--test", "postgres", "without_the_feature"]);
    counted(&workspace.target, command)
}

fn doctests(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = workspace.cargo(&["test", "--doc", "--all-features", "--no-fail-fast"]);
    command.args(workspace.selected());
    let shown = shown(&command);
    println!("  $ {shown}");
    let cannot = |error: std::io::Error| format!("`{shown}` cannot be run: {error}");
    let mut child = command.stdout(Stdio::piped()).spawn().map_err(cannot)?;
    let mut count = Count::default();
    for line in child.stdout.take().into_iter().flat_map(|output| BufReader::new(output).lines()) {
        let line = line.map_err(cannot)?;
        count = count.plus(junit::of_line(&line).unwrap_or_default());
        println!("{line}");
    }
    let status = child.wait().map_err(cannot)?;
    if status.success() {
        at_least(workspace, FEWEST_DOCTESTS, count)
    } else {
        Err(Failed { why: format!("`{shown}` ended with {status}"), count })
    }
}

fn main_job(workspace: &Workspace) -> Outcome<()> {
    if !workspace.has(MAIN_JOB) {
        return Err(format!("the workspace has no member `{MAIN_JOB}`, but the README's main job is to run it"));
    }
    let mut job = workspace.cargo(&["run", "--package", MAIN_JOB]);
    // It must work unattended.
    job.stdin(Stdio::null());
    succeed(job)
}
