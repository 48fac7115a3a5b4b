//! The stages that run tests: which tests each one selects, and which programs they start.

use crate::command::wrap;
use crate::runners::{run_libtest, run_nextest, test_threads};
use crate::stage::{Count, Failed};
use crate::tools::Tool::{self, System};
use crate::tools::packages::{LOCALSTRIPE, MYSQL_8, POSTGRES_14, POSTGRES_18, TRAEFIK};
use crate::workspace::Workspace;
use crate::{Result, compiler, files};
use saga_programs::Program;
use std::process::{Command, Stdio};

/// Lower bounds on the number of tests that run. They detect that a filter or a feature has hidden many tests.
const MIN_TESTS: u64 = 1_400;
const MIN_QUICK_TESTS: u64 = 380;
const MIN_DOCTESTS: u64 = 35;

/// The tests that all need a server, as nextest filters. They fail without it, whereas other tests skip themselves.
const SERVER_TESTS: [(Program, &str); 2] = [
    (Program::Postgres, "binary_id(saga-postgres::postgres) | (package(shop) & test(/^(end_to_end|outage)::/))"),
    (Program::MySql, "binary_id(saga-mysql::mysql)"),
];

/// The crates that depend on `saga-cluster` only for a free port, and start no database server. If a crate is missing
/// here, `-p` only installs servers that it does not need.
const ONLY_PORTS: [&str; 4] = ["approval", "partial-recovery", "saga-console", "saga-nats"];

/// The modules with the largest simulations: `events` in the tests of `saga-core`, and the others in those of
/// `saga-http`. libtest matches these anywhere in a test's name, so the quick check also skips the unit tests in the
/// module `events` of `saga-simulate`.
const LARGEST_SIMULATIONS: [&str; 3] = ["events::", "verdicts::", "production::"];

/// Returns the programs that the tests of the selected crates start.
pub(super) fn programs(workspace: &Workspace) -> Vec<Tool> {
    let is_checked = |package: &str| workspace.only.as_deref().is_none_or(|only| only == package);
    let any = |packages: &[&str]| packages.iter().copied().any(is_checked);
    let mut checked = workspace.members.iter().filter(|(name, _)| is_checked(name) && !ONLY_PORTS.contains(&&**name));
    let starts_databases = checked
        .any(|(_, folder)| files::read(&folder.join("Cargo.toml")).is_ok_and(|text| text.contains("saga-cluster")));
    let starts_browser = any(&["saga-console", "saga-cli", "approval", "partial-recovery"]);
    let programs = [
        (starts_databases, System(Program::Postgres)),
        (starts_databases, System(Program::MySql)),
        (starts_databases, System(Program::PgBouncer)),
        (starts_browser, System(Program::Chromium)),
        (starts_browser, System(Program::Chromedriver)),
        (any(&["saga-console", "saga-cli"]), System(Program::Node)),
        (any(&["saga-console", "saga-cli"]), Tool::NpmPackages),
        (is_checked("saga-cli"), System(Program::Gzip)),
        (is_checked("saga-cli"), System(Program::Script)),
        (is_checked("saga-postgres"), System(Program::OpenSsl)),
        (is_checked("saga-nats"), System(Program::Nats)),
        (is_checked("saga-crash"), System(Program::Faketime)),
        (is_checked("book-snippets"), System(Program::Promtool)),
        (is_checked("saga-testing"), Tool::Venv(&LOCALSTRIPE)),
    ];
    programs.into_iter().filter(|(is_needed, _)| *is_needed).map(|(_, tool)| tool).collect()
}

pub(super) fn all(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = nextest_with_servers(workspace)?;
    command.args(["--all-features", "--profile", profile(workspace)]).args(workspace.selected());
    let unavailable = SERVER_TESTS.iter().filter(|(server, _)| server.find().is_err()).map(|(_, tests)| *tests);
    let unavailable = Vec::from_iter(unavailable).join(" | ");
    let mut skipped = 0;
    if !unavailable.is_empty() {
        skipped = count_tests(workspace, &unavailable)?;
        // They may be all the tests of the selected crate.
        command.args(["--no-tests=pass", "-E", &format!("not ({unavailable})")]);
    }
    let count = run_nextest(&workspace.root, command)?.plus(Count { skipped, ..Count::default() });
    require_at_least(workspace, MIN_TESTS, count)
}

/// Returns the name of a profile in `.config/nextest.toml`.
fn profile(workspace: &Workspace) -> &'static str {
    if workspace.is_short { "short" } else { "default" }
}

fn count_tests(workspace: &Workspace, filter: &str) -> Result<u64> {
    let mut list =
        cargo_with_shared_build(workspace, &["nextest", "list", "--message-format", "oneline", "-E", filter])?;
    list.args(["--all-features", "--profile", profile(workspace)]).args(workspace.selected()).stderr(Stdio::inherit());
    match list.output() {
        Ok(output) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).lines().count() as u64),
        Ok(output) => Err(format!("`cargo nextest list` ended with {}", output.status)),
        Err(error) => Err(format!("cannot run `cargo nextest list`: {error}")),
    }
}

/// Runs the tests of the default members, except those of `saga-tests`, which take minutes to compile, and the
/// largest simulations, which take minutes to run without optimisation.
pub(super) fn quick(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = workspace.cargo(&["test", "--tests", "--all-features", "--no-fail-fast", "--quiet"]);
    let packages = workspace.default_members.iter().filter(|name| *name != "saga-tests");
    command.args(packages.flat_map(|name| ["-p", name])).args(["--", "--test-threads", &test_threads()]);
    for module in LARGEST_SIMULATIONS {
        command.args(["--skip", module]);
    }
    command.env(saga_programs::DISABLED, "1");
    // The tests that need a program are not part of this check, so they do not count as skipped.
    let count = Count { skipped: 0, ..run_libtest(command)? };
    require_at_least(workspace, MIN_QUICK_TESTS, count)
}

pub(super) fn doctests(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command =
        cargo_with_shared_build(workspace, &["test", "--doc", "--all-features", "--no-fail-fast", "--quiet"])?;
    command.args(workspace.selected());
    require_at_least(workspace, MIN_DOCTESTS, run_libtest(command)?)
}

pub(super) fn storm(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = nextest(workspace)?;
    command.args(["--all-features", "--workspace", "-E", "package(saga-crash) & test(/^storm::/)"]);
    command.env("SAGA_CRASH_SECONDS", "45");
    run_nextest(&workspace.root, command)
}

pub(super) fn openapi(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = nextest(workspace)?;
    command.args(["--all-features", "--workspace", "--run-ignored", "only"]);
    command.args(["-E", "package(saga-cli) & test(/^api::python::/)"]);
    run_nextest(&workspace.root, command)
}

/// Returns the command for the PostgreSQL store's tests whose names start with a match of this regular expression.
fn postgres_tests(workspace: &Workspace, names: &str) -> Result<Command> {
    let mut command = nextest(workspace)?;
    command.args(["--all-features", "--workspace", "-E", &format!("package(saga-postgres) & test(/^({names})/)")]);
    Ok(command)
}

pub(super) fn postgres_versions(workspace: &Workspace) -> Result<Count, Failed> {
    let mut count = Count::default();
    for version in [&POSTGRES_14, &POSTGRES_18] {
        let programs = version.bin(workspace);
        println!("  SAGA_POSTGRES={}", programs.display());
        let mut command = postgres_tests(workspace, "conformance::|sql_functions::|psql_parity::|upgrade::")?;
        command.env("SAGA_POSTGRES", programs);
        count = count.plus(run_nextest(&workspace.root, command)?);
    }
    Ok(count)
}

pub(super) fn mysql(workspace: &Workspace) -> Result<Count, Failed> {
    let server = MYSQL_8.path(workspace);
    println!("  SAGA_MYSQL={} SAGA_TEST_STORES=mysql", server.display());
    let mut command = nextest_with_servers(workspace)?;
    command.args(["--all-features", "--workspace", "-E", "package(saga-mysql) | package(saga-faults) | test(/mysql/)"]);
    command.env("SAGA_MYSQL", server).env("SAGA_TEST_STORES", "mysql");
    run_nextest(&workspace.root, command)
}

pub(super) fn proxy(workspace: &Workspace) -> Result<Count, Failed> {
    let traefik = TRAEFIK.path(workspace);
    println!("  SAGA_TRAEFIK={}", traefik.display());
    let mut command = nextest(workspace)?;
    command.args(["--all-features", "--workspace", "--run-ignored", "only"]);
    command.args(["-E", "package(shop) & test(/^proxy::/)"]).env("SAGA_TRAEFIK", traefik);
    run_nextest(&workspace.root, command)
}

pub(super) fn drill(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = nextest(workspace)?;
    // `--workspace` also builds the `saga` command, which the drill runs.
    command.args(["--all-features", "--workspace", "--run-ignored", "only", "--success-output", "immediate"]);
    command.args(["-E", "package(shop) & test(/^drill::/)"]);
    run_nextest(&workspace.root, command)
}

pub(super) fn upgrade(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = postgres_tests(workspace, "upgrade::old_workers")?;
    command.args(["--success-output", "immediate"]).env("SAGA_UPGRADE_ROWS", "1000000");
    run_nextest(&workspace.root, command)
}

/// Tests `saga-postgres` without `tls`. It is built alone, because `saga-cli` enables `tls` in a workspace build.
pub(super) fn without_tls(workspace: &Workspace) -> Result<Count, Failed> {
    let mut command = workspace.cargo(&["nextest", "run"]);
    // The profile `dev` optimises nothing. The filtered test exists only without `tls`. If `tls` is enabled by
    // accident, no test matches and nextest fails.
    command.args(["--cargo-profile", "dev", "--package", "saga-postgres", "--test", "postgres", "without_the_feature"]);
    run_nextest(&workspace.root, command)
}

/// Fails a run of the whole workspace in which too few tests passed.
fn require_at_least(workspace: &Workspace, minimum: u64, count: Count) -> Result<Count, Failed> {
    if workspace.only.is_some() || count.passed >= minimum {
        return Ok(count);
    }
    let message =
        format!("fewer than {minimum} tests ran; if you removed some, lower the number in xtask/src/suite/tests.rs");
    Err(Failed { message, count })
}

fn nextest(workspace: &Workspace) -> Result<Command> {
    cargo_with_shared_build(workspace, &["nextest", "run", "--test-threads", &test_threads()])
}

/// Like [`nextest`], but the fault tests and the crash tests share their database servers. Incremental checks do not
/// build the program that starts those servers.
fn nextest_with_servers(workspace: &Workspace) -> Result<Command> {
    let nextest = nextest(workspace)?;
    if workspace.incremental {
        return Ok(nextest);
    }
    // `--from` or `--only` may have skipped the `build` stage.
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

#[cfg(test)]
mod selection {
    use super::*;

    #[test]
    fn a_crate_needs_a_database_server_only_if_it_starts_one() {
        let needs_postgres = |package: &str| {
            let workspace = Workspace { only: Some(package.to_owned()), ..Workspace::find().unwrap() };
            programs(&workspace).contains(&System(Program::Postgres))
        };
        assert_eq!(["saga-nats", "saga-sqlite", "saga-postgres"].map(needs_postgres), [false, false, true]);
    }
}
