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
use std::process::Stdio;

/// Tests that compile or kill processes take minutes: the quick check leaves them out.
const SLOW_NAMES: &str = "test(/(^|::)ui/)";

/// The packages of the tests that cross packages: compile-fail, crash, faults, end to end.
const SLOW_PACKAGES: &[&str] = &["saga-tests", "saga-crash", "saga-faults"];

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
    remedy: "run one alone: `cargo nextest run -E 'test(its_name)'`; if a golden changed on purpose: `cargo xtask bless`",
    prebuild: None,
    run: |workspace| tests(workspace, &[]),
};

const QUICK_TESTS: Stage = Stage {
    name: "tests",
    about: "all but the compile-fail, crash and end-to-end tests",
    remedy: "run one alone: `cargo nextest run -E 'test(its_name)'`",
    prebuild: None,
    run: |workspace| tests(workspace, &["-E", &quick_filter(workspace)]),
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
    run: |workspace| one(install::check(workspace)),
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

const ALL: &[Stage] =
    &[FORMAT, DEPENDENCIES, LINTS, DOCUMENTATION, TESTS, DOCTESTS, COMPAT, MAIN, INSTALL, FUZZ, MUTANTS, BODIES, BOOK];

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
            let doctests = workspace.has_library(package).then_some(DOCTESTS);
            let stages: Vec<Stage> = [FORMAT, LINTS, TESTS].into_iter().chain(doctests).collect();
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

fn tests(workspace: &Workspace, filter: &[&str]) -> Result<Count, Failed> {
    tools::nextest(workspace)?;
    tools::programs()?;
    let mut arguments = vec!["nextest", "run", "--all-features"];
    arguments.extend(workspace.selected());
    arguments.extend(filter);
    // Many tests wait for leases and servers: one more than there are processors uses the time.
    let threads = std::thread::available_parallelism().map_or(2, |processors| processors.get() + 1).to_string();
    arguments.extend(["--test-threads", &threads]);
    counted(&workspace.target, workspace.cargo(&arguments))
}

fn quick_filter(workspace: &Workspace) -> String {
    // nextest refuses a filter that names a package it does not know.
    let slow = SLOW_PACKAGES.iter().filter(|package| workspace.has(package));
    let slow: String = slow.map(|package| format!(" and not package({package})")).collect();
    format!("not {SLOW_NAMES}{slow}")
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
    if status.success() { Ok(count) } else { Err(Failed { why: format!("`{shown}` ended with {status}"), count }) }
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
