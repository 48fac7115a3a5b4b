//! The stages of `cargo xtask test`, their order, and the advice for each failure.
//!
//! The stages that fail fastest come first. Stages share one target folder and one feature set where they can, so that
//! nothing is built twice. Stages that need a separate build come after the tests. Their builds run in the background
//! during the tests, which often leave the CPUs idle.

use crate::Result;
use crate::bodies;
use crate::book;
use crate::command::{command_line, run_command, wrap};
use crate::compat;
use crate::compiler;
use crate::fuzz;
use crate::install;
use crate::junit::{self, run_nextest};
use crate::metamorphic;
use crate::mutants;
use crate::stage::{Count, Failed, Overlap, Stage, run_all};
use crate::tools;
use crate::workspace::{Workspace, metadata, packages, targets};
use std::process::{Command, Stdio};

/// The quick check runs only the unit tests of these packages. Their other tests compile code, kill processes or wait
/// for servers.
const SLOW_PACKAGES: &[&str] = &[
    "saga-tests",
    "saga-cluster",
    "saga-crash",
    "saga-faults",
    "saga-postgres",
    "saga-mysql",
    "saga-nats",
    "process-order",
    "shop",
];

/// Lower bounds on the number of tests that run. They detect that a filter or a feature has hidden many tests.
const MIN_TESTS: u64 = 1_400;
const MIN_QUICK_TESTS: u64 = 380;
const MIN_DOCTESTS: u64 = 35;

/// The example that the README tells a newcomer to run first.
const MAIN_EXAMPLE: &str = "approval";

const FORMAT: Stage = Stage {
    name: "format",
    description: "every file is formatted with rustfmt",
    remedy: "run `cargo fmt --all`",
    overlap: Overlap::None,
    run: |workspace| as_one_check(run_command(workspace.cargo(&["fmt", "--all", "--check"]))),
};

const DEPENDENCIES: Stage = Stage {
    name: "dependencies",
    description: "licences, sources and duplicate versions follow deny.toml",
    remedy: "choose another crate or version, or add an exception with its reason to deny.toml",
    overlap: Overlap::None,
    run: |workspace| as_one_check(dependencies(workspace)),
};

const LINTS: Stage = Stage {
    name: "lints",
    description: "no warning in any target, with every feature",
    remedy: "fix what clippy reports; an `#[allow]` needs a reason",
    overlap: Overlap::None,
    run: |workspace| {
        let mut all = workspace.cargo(&["clippy"]);
        // `--all-targets` would also check each target with `test = false` a second time, as a benchmark.
        all.args(workspace.selected()).args(workspace.has_libraries().then_some("--lib"));
        all.args(["--bins", "--tests", "--examples", "--all-features", "--", "-D", "warnings"]);
        as_one_check(run_command(all))
    },
};

const DEFAULT_FEATURES: Stage = Stage {
    name: "default features",
    description: "no warning in the libraries with their default features",
    remedy: "an item that only an optional feature uses needs that feature's `#[cfg]`",
    overlap: Overlap::Prebuild(|workspace| vec![default_features(workspace)]),
    run: |workspace| as_one_check(run_command(default_features(workspace))),
};

const BUILD: Stage = Stage {
    name: "build",
    description: "every target compiles with no warning from clippy or rustdoc, and the programs that the tests start are installed",
    remedy: "fix what the compiler, clippy or rustdoc reports, or install the missing program; an `#[allow]` needs a reason",
    overlap: Overlap::None,
    run: |workspace| as_one_check(build(workspace)),
};

const TESTS: Stage = Stage {
    name: "tests",
    description: "unit, compile-fail, crash and end-to-end tests",
    remedy: "run one alone: `cargo test -p <crate> --all-features <name>`; if a golden changed on purpose: `cargo xtask bless`",
    overlap: Overlap::Idle,
    run: tests,
};

const QUICK_TESTS: Stage = Stage {
    name: "tests",
    description: "all but the compile-fail, crash, server, browser and end-to-end tests",
    remedy: "run one alone: `cargo test -p <crate> --all-features <name>`",
    overlap: Overlap::None,
    run: quick_tests,
};

const WITHOUT_TLS: Stage = Stage {
    name: "without tls",
    description: "without the `tls` feature, the PostgreSQL store rejects an address that requires encryption",
    remedy: "run `cargo test -p saga-postgres encrypted`",
    overlap: Overlap::None,
    run: without_tls,
};

const STORM: Stage = Stage {
    name: "storm",
    description: "45 seconds of random worker kills neither duplicate nor lose an effect",
    remedy: "run `cargo xtask test --full --from storm` with the `SAGA_CRASH_SEED` that it prints",
    overlap: Overlap::None,
    run: storm,
};

const OPENAPI: Stage = Stage {
    name: "openapi",
    description: "schemathesis finds no fault in the HTTP API, and a generated Python client completes an order",
    remedy: "run `cargo test -p saga-cli api::python -- --ignored`",
    overlap: Overlap::None,
    run: openapi,
};

const POSTGRES_VERSIONS: Stage = Stage {
    name: "postgres versions",
    description: "the conformance suite and the tests that depend on the version pass on PostgreSQL 14 and 18",
    remedy: "run `cargo test -p saga-postgres --all-features <name>` with the `SAGA_POSTGRES` that it prints; as root, the user `postgres` must be able to read that folder",
    overlap: Overlap::None,
    run: postgres_versions,
};

const MYSQL: Stage = Stage {
    name: "mysql",
    description: "the conformance suite, the fault tests and the crash tests pass on MySQL 8.4 as on MariaDB",
    remedy: "run the test with the variables that the stage prints; as root, the user `postgres` must be able to read that folder",
    overlap: Overlap::None,
    run: mysql,
};

const PROXY: Stage = Stage {
    name: "proxy",
    description: "behind a real proxy, each difference between the shop's books and its provider's has a review",
    remedy: "run `cargo test -p shop proxy:: -- --ignored` with the `SAGA_TRAEFIK` that the stage prints",
    overlap: Overlap::None,
    run: proxy,
};

const UPGRADE: Stage = Stage {
    name: "upgrade",
    description: "a PostgreSQL store of each release with a million journal rows is upgraded while old workers keep writing",
    remedy: "run `SAGA_UPGRADE_ROWS=1000000 cargo test -p saga-postgres --all-features upgrade::old_workers`",
    overlap: Overlap::None,
    run: upgrade,
};

const DOCTESTS: Stage = Stage {
    name: "doctests",
    description: "the examples in the documentation compile and run",
    remedy: "run one crate alone: `cargo test --doc -p <crate>`",
    overlap: Overlap::Concurrent,
    run: doctests,
};

const COMPAT: Stage = Stage {
    name: "compat",
    description: "the public items, programs and stored runs of earlier releases still work",
    remedy: "keep the old name as a hidden alias, or write a migration: see tests/compat/README.md; alone: `cargo xtask compat`",
    overlap: Overlap::Prebuild(compat::build_commands),
    run: compat::check,
};

const INSTALL: Stage = Stage {
    name: "install",
    description: "a new user can install the library and run the README's program",
    remedy: "run `cargo xtask install-check`; if it fails, it keeps its files in the system's temporary folder",
    overlap: Overlap::None,
    run: |workspace| as_one_check(install::check(workspace, install::Installations::OneFromEachSource)),
};

const FUZZ: Stage = Stage {
    name: "fuzz",
    description: "libFuzzer finds no failing input in a few seconds per target",
    remedy: "reproduce the failure with the printed command, fix it, and add the input to fuzz/corpus",
    overlap: Overlap::Prebuild(|workspace| fuzz::build_command(workspace).into_iter().collect()),
    run: |workspace| fuzz::check(workspace).map(|passed| Count { passed, failed: 0 }).map_err(Failed::from),
};

const MUTANTS: Stage = Stage {
    name: "mutants",
    description: "the simulator finds every bug that is injected into the library",
    remedy: "a missed mutant is a gap in the simulator: add the missing invariant or saga; see book/src/searching-for-bugs.md",
    overlap: Overlap::Prebuild(|workspace| mutants::build_command(workspace).into_iter().collect()),
    run: |workspace| mutants::check(workspace).map(|passed| Count { passed, failed: 0 }).map_err(Failed::from),
};

const BODIES: Stage = Stage {
    name: "bodies",
    description: "random sagas that compile keep the order of their steps and the engine's invariants",
    remedy: "add the printed body to tests/ui/fail, and make the macro or the order rules reject it",
    overlap: Overlap::Prebuild(|workspace| bodies::build_command(workspace).into_iter().collect()),
    run: |workspace| {
        // Fewer than `cargo xtask bodies` generates, to save time.
        let options = bodies::Options { count: 200, ..bodies::Options::default() };
        bodies::check(workspace, &options).map(|passed| Count { passed, failed: 0 }).map_err(Failed::from)
    },
};

const METAMORPHIC: Stage = Stage {
    name: "metamorphic",
    description: "moving code into a part, or rewriting it equivalently, does not change the compiler's verdict",
    remedy: "fix the check that treats the printed program differently from its original; alone: `cargo xtask metamorphic`",
    overlap: Overlap::None,
    run: |workspace| as_one_check(metamorphic::check(workspace, metamorphic::DEFAULT_SEED)),
};

const BOOK: Stage = Stage {
    name: "book",
    description: "the book builds, its links work, and every Rust snippet comes from a compiled file",
    remedy: "run `cargo xtask book` to update the snippets; see CONTRIBUTING.md",
    overlap: Overlap::Prebuild(|workspace| tools::mdbook_install_command(workspace).into_iter().collect()),
    run: |workspace| as_one_check(book::check(workspace).and_then(|()| book::build(workspace))),
};

const TUTORIAL: Stage = Stage {
    name: "tutorial",
    description: "every page of the tutorial works as written, and prints what it shows",
    remedy: "run `cargo xtask tutorial`, and fix the page or the library; see book/src/editing-the-book.md",
    overlap: Overlap::None,
    run: |workspace| as_one_check(book::follow_tutorial(workspace)),
};

const EXAMPLE: Stage = Stage {
    name: "example",
    description: "the README's main example runs unattended",
    remedy: "run `cargo run -p approval` and fix what it reports",
    overlap: Overlap::None,
    run: |workspace| as_one_check(run_example(workspace)),
};

/// The selection of stages to run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The CI stages, plus [`FULL_ONLY`] if `full` is set. `from` names the first stage to run.
    All { full: bool, from: Option<String> },
    /// All but the slow stages.
    Quick,
    /// The stages that apply to one crate.
    Package(String),
}

/// The stages of CI.
const DEFAULT: &[Stage] =
    &[FORMAT, DEPENDENCIES, BUILD, TESTS, DEFAULT_FEATURES, COMPAT, DOCTESTS, EXAMPLE, BOOK, TUTORIAL];

/// Stages that take long, or that rebuild the library with other features or flags.
const FULL_ONLY: &[Stage] = &[
    STORM,
    OPENAPI,
    POSTGRES_VERSIONS,
    MYSQL,
    PROXY,
    UPGRADE,
    WITHOUT_TLS,
    INSTALL,
    FUZZ,
    MUTANTS,
    BODIES,
    METAMORPHIC,
];

/// Runs the check.
pub(crate) fn run(mut workspace: Workspace, scope: &Scope) -> Result<()> {
    let all = [DEFAULT, FULL_ONLY].concat();
    let skipped = |run: &[Stage]| -> Vec<&'static str> {
        all.iter().map(|stage| stage.name).filter(|name| run.iter().all(|stage| stage.name != *name)).collect()
    };
    workspace.incremental = !matches!(scope, Scope::All { .. });
    workspace.is_short = matches!(scope, Scope::All { full: false, .. });
    match scope {
        Scope::All { full, from } => {
            let stages = starting_at(if *full { &all } else { DEFAULT }, from.as_deref())?;
            run_all(&workspace, stages, &skipped(stages))
        }
        Scope::Quick => {
            let stages = [FORMAT, LINTS, QUICK_TESTS];
            let skipped: Vec<&str> = skipped(&stages).into_iter().chain(["the slow tests"]).collect();
            run_all(&workspace, &stages, &skipped)
        }
        Scope::Package(package) => {
            if !workspace.has(package) {
                return Err(format!("the workspace has no crate `{package}`"));
            }
            workspace.only = Some(package.clone());
            let without_tls = (package == "saga-postgres").then_some(WITHOUT_TLS);
            let doctests = workspace.has_libraries().then_some(DOCTESTS);
            let stages: Vec<Stage> = [FORMAT, LINTS, TESTS].into_iter().chain(without_tls).chain(doctests).collect();
            run_all(&workspace, &stages, &["the other crates"])
        }
    }
}

fn starting_at<'a>(stages: &'a [Stage], first: Option<&str>) -> Result<&'a [Stage]> {
    let Some(first) = first else { return Ok(stages) };
    let names: Vec<&str> = stages.iter().map(|stage| stage.name).collect();
    match names.iter().position(|name| *name == first) {
        Some(index) => Ok(&stages[index..]),
        None if FULL_ONLY.iter().any(|stage| stage.name == first) => Err(format!("the stage `{first}` needs `--full`")),
        None => Err(format!("unknown stage `{first}`; expected one of {}", names.join(", "))),
    }
}

fn as_one_check(result: Result<()>) -> Result<Count, Failed> {
    result.map(|()| Count::ONE).map_err(Failed::from)
}

/// Fails a run of the whole workspace in which too few tests passed.
fn require_at_least(workspace: &Workspace, minimum: u64, count: Count) -> Result<Count, Failed> {
    if workspace.only.is_some() || count.passed >= minimum {
        return Ok(count);
    }
    let message =
        format!("fewer than {minimum} tests ran; if you removed some, lower the number in xtask/src/suite.rs");
    Err(Failed { message, count })
}

fn nextest(workspace: &Workspace) -> Result<Command> {
    tools::nextest(workspace)?;
    cargo_with_shared_build(workspace, &["nextest", "run", "--test-threads", &tools::test_threads()])
}

/// Like [`nextest`], but the fault tests and the crash tests share their database servers. Incremental checks do not
/// build the program that starts those servers.
fn nextest_with_servers(workspace: &Workspace) -> Result<Command> {
    let nextest = nextest(workspace)?;
    if workspace.incremental {
        return Ok(nextest);
    }
    // `--from` may have skipped the `build` stage.
    compiler::build(workspace)?;
    let mut command = Command::new(workspace.target.join("debug/with-servers"));
    wrap(&mut command, &nextest);
    Ok(command)
}

/// Returns a cargo command that reuses the `build` stage's output. Cargo does so only with the same compiler wrapper.
/// Incremental checks have no `build` stage, so they use plain cargo.
fn cargo_with_shared_build(workspace: &Workspace, arguments: &[&str]) -> Result<Command> {
    if workspace.incremental { Ok(workspace.cargo(arguments)) } else { compiler::cargo(workspace, arguments) }
}

/// Builds everything, and concurrently installs the programs that the tests need. The installation mostly waits for the
/// network and the disk.
fn build(workspace: &Workspace) -> Result<()> {
    std::thread::scope(|scope| {
        let installing = scope.spawn(|| tools::programs(workspace));
        let built = compiler::build(workspace);
        built.and(installing.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}

fn dependencies(workspace: &Workspace) -> Result<()> {
    let mut deny = tools::cargo_deny(workspace)?;
    deny.args(["--locked", "check", "licenses", "bans", "sources"]);
    run_command(deny)
}

fn default_features(workspace: &Workspace) -> Command {
    workspace.cargo(&["clippy", "-p", "saga-core", "-p", "typed-sagas", "--", "-D", "warnings"])
}

fn tests(workspace: &Workspace) -> Result<Count, Failed> {
    tools::programs(workspace)?;
    let mut command = nextest_with_servers(workspace)?;
    command.arg("--all-features").args(workspace.selected());
    require_at_least(workspace, MIN_TESTS, run_nextest(&workspace.target, command)?)
}

fn storm(workspace: &Workspace) -> Result<Count, Failed> {
    tools::programs(workspace)?;
    let mut command = nextest(workspace)?;
    command.args(["--all-features", "--workspace", "-E", "package(saga-crash) & test(/^storm::/)"]);
    command.env("SAGA_CRASH_SECONDS", "45");
    run_nextest(&workspace.target, command)
}

fn openapi(workspace: &Workspace) -> Result<Count, Failed> {
    tools::openapi(workspace)?;
    let mut command = nextest(workspace)?;
    command.args(["--all-features", "--workspace", "--run-ignored", "only"]);
    command.args(["-E", "package(saga-cli) & test(/^api::python::/)"]);
    run_nextest(&workspace.target, command)
}

/// Returns the command for the PostgreSQL store's tests whose names start with a match of this regular expression.
fn postgres_tests(workspace: &Workspace, names: &str) -> Result<Command> {
    tools::programs(workspace)?;
    let mut command = nextest(workspace)?;
    command.args(["--all-features", "--workspace", "-E", &format!("package(saga-postgres) & test(/^({names})/)")]);
    Ok(command)
}

fn postgres_versions(workspace: &Workspace) -> Result<Count, Failed> {
    let mut count = Count::default();
    for version in [14, 18] {
        let programs = tools::postgres_version(workspace, version)?;
        println!("  SAGA_POSTGRES={}", programs.display());
        let mut command = postgres_tests(workspace, "conformance::|sql_functions::|psql_parity::|upgrade::")?;
        command.env("SAGA_POSTGRES", programs);
        count = count.plus(run_nextest(&workspace.target, command)?);
    }
    Ok(count)
}

fn mysql(workspace: &Workspace) -> Result<Count, Failed> {
    tools::programs(workspace)?;
    let server = tools::mysql(workspace)?;
    println!("  SAGA_MYSQL={} SAGA_TEST_STORES=mysql", server.display());
    let mut command = nextest_with_servers(workspace)?;
    command.args(["--all-features", "--workspace", "-E", "package(saga-mysql) | package(saga-faults) | test(/mysql/)"]);
    command.env("SAGA_MYSQL", server).env("SAGA_TEST_STORES", "mysql");
    run_nextest(&workspace.target, command)
}

fn proxy(workspace: &Workspace) -> Result<Count, Failed> {
    tools::postgres()?;
    let traefik = tools::traefik(workspace)?;
    println!("  SAGA_TRAEFIK={}", traefik.display());
    let mut command = nextest(workspace)?;
    command.args(["--all-features", "--workspace", "--run-ignored", "only"]);
    command.args(["-E", "package(shop) & test(/^proxy::/)"]).env("SAGA_TRAEFIK", traefik);
    run_nextest(&workspace.target, command)
}

fn upgrade(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = postgres_tests(workspace, "upgrade::old_workers")?;
    command.args(["--success-output", "immediate"]).env("SAGA_UPGRADE_ROWS", "1000000");
    run_nextest(&workspace.target, command)
}

fn quick_tests(workspace: &Workspace) -> Result<Count, Failed> {
    tools::databases()?;
    let mut command = nextest(workspace)?;
    // Listing the fast test binaries avoids building the slow ones. `--exclude` would change the features, and so
    // rebuild the dependencies.
    command.args(["--all-features", "--workspace", "--lib", "--bins"]);
    let metadata = metadata(&workspace.root, &["--no-deps"])?;
    let fast = packages(&metadata).filter(|package| SLOW_PACKAGES.iter().all(|slow| package["name"] != *slow));
    let tests = fast.flat_map(targets).filter(|target| target["kind"][0] == "test");
    command.args(tests.filter_map(|test| test["name"].as_str()).flat_map(|name| ["--test", name]));
    // `--test` selects by name, so it may also select a slow package's test binary. Filter those out.
    let slow: Vec<String> = SLOW_PACKAGES.iter().map(|package| format!("package({package})")).collect();
    command.args([
        "-E",
        &format!("not (kind(test) & ({})) & not test(/^(alerts|browser[a-z_]*|localstripe)::/)", slow.join(" | ")),
    ]);
    require_at_least(workspace, MIN_QUICK_TESTS, run_nextest(&workspace.target, command)?)
}

/// Tests `saga-postgres` without `tls`. It is built alone, because `saga-cli` enables `tls` in a workspace build.
fn without_tls(workspace: &Workspace) -> Result<Count, Failed> {
    tools::postgres()?;
    tools::nextest(workspace)?;
    let mut command = workspace.cargo(&["nextest", "run"]);
    // The profile `dev` optimises nothing. The filtered test exists only without `tls`. If `tls` is enabled by
    // accident, no test matches and nextest fails.
    command.args(["--cargo-profile", "dev", "--package", "saga-postgres", "--test", "postgres", "without_the_feature"]);
    run_nextest(&workspace.target, command)
}

fn doctests(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = cargo_with_shared_build(workspace, &["test", "--doc", "--all-features", "--no-fail-fast"])?;
    command.args(workspace.selected());
    let line = command_line(&command);
    let output = command.output().map_err(|error| format!("cannot run `{line}`: {error}"))?;
    let [results, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    let count = results.lines().filter_map(junit::parse_summary_line).fold(Count::default(), Count::plus);
    if output.status.success() {
        require_at_least(workspace, MIN_DOCTESTS, count)
    } else {
        Err(Failed { message: format!("`{line}` ended with {}:\n{results}\n{errors}", output.status), count })
    }
}

fn run_example(workspace: &Workspace) -> Result<()> {
    if !workspace.has(MAIN_EXAMPLE) {
        return Err(format!("the README runs `{MAIN_EXAMPLE}`, but the workspace has no such member"));
    }
    // Reuse the binary from the `build` stage. `cargo run` would select other features and rebuild the library.
    compiler::build(workspace)?;
    let mut example = Command::new(workspace.target.join("debug").join(MAIN_EXAMPLE));
    // The example must run unattended.
    example.current_dir(&workspace.root).stdin(Stdio::null());
    run_command(example)
}
