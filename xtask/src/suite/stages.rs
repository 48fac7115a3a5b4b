//! The stages of `cargo xtask test`, their order, and the advice for each failure.
//!
//! The stages that fail fastest come first. Stages share one target folder and one feature set where they can, so that
//! nothing is built twice. Stages that need a separate build come after the tests.

use super::{features, integrations, tests};
use crate::command::run_command;
use crate::stage::{Count, Failed, Stage};
use crate::tools::Tool::{self, System};
use crate::tools::crates::{CARGO_DENY, NEXTEST};
use crate::tools::packages::{self, ACTIONLINT, MYSQL_8, POSTGRES_14, POSTGRES_18, TRAEFIK};
use crate::workspace::Workspace;
use crate::{Result, bodies, book, compat, compiler, fuzz, install, metamorphic, mutants, neighbours, site};
use saga_programs::Program;
use std::process::{Command, Stdio};

/// The stages of CI.
pub(super) const DEFAULT: &[Stage] =
    &[FORMAT, DEPENDENCIES, BUILD, TESTS, PUBLIC_ITEMS, COMPAT, DOCTESTS, EXAMPLE, BOOK, TUTORIAL];

/// Stages that take long, or that rebuild the library with other features or flags.
pub(super) const FULL_ONLY: &[Stage] = &[
    STORM,
    OPENAPI,
    POSTGRES_VERSIONS,
    MYSQL,
    PROXY,
    DRILL,
    UPGRADE,
    WITHOUT_TLS,
    INTEGRATIONS,
    DEFAULT_FEATURES,
    EACH_FEATURE,
    NEIGHBOURS,
    WORKFLOW,
    SITE,
    INSTALL,
    FUZZ,
    MUTANTS,
    BODIES,
    METAMORPHIC,
];

/// The example that the README tells a newcomer to run first.
const MAIN_EXAMPLE: &str = "approval";

const RUNNER: Tool = Tool::Crate(&NEXTEST);
const POSTGRES: Tool = System(Program::Postgres);
const PGBOUNCER: Tool = System(Program::PgBouncer);
const FAKETIME: Tool = System(Program::Faketime);

pub(super) const FORMAT: Stage = Stage {
    name: "format",
    description: "every file is formatted with rustfmt",
    remedy: "run `cargo fmt --all`",
    needs: &[],
    run: |workspace| as_one_check(run_command(workspace.cargo(&["fmt", "--all", "--check"]))),
};

const DEPENDENCIES: Stage = Stage {
    name: "dependencies",
    description: "licences, sources and duplicate versions follow deny.toml",
    remedy: "choose another crate or version, or add an exception with its reason to deny.toml",
    needs: &[Tool::Crate(&CARGO_DENY)],
    run: |workspace| as_one_check(dependencies(workspace)),
};

pub(super) const LINTS: Stage = Stage {
    name: "lints",
    description: "no warning in any target, with every feature",
    remedy: "fix what clippy reports; an `#[allow]` needs a reason",
    needs: &[],
    run: |workspace| {
        let mut all = workspace.cargo(&["clippy"]);
        // `--all-targets` would also check each target with `test = false` a second time, as a benchmark.
        all.args(workspace.selected());
        if workspace.has_libraries() {
            all.arg("--lib");
        }
        all.args(["--bins", "--tests", "--examples", "--all-features", "--", "-D", "warnings"]);
        as_one_check(run_command(all))
    },
};

const DEFAULT_FEATURES: Stage = Stage {
    name: "default features",
    description: "no warning in the libraries with their default features",
    remedy: "an item that only an optional feature uses needs that feature's `#[cfg]`",
    needs: &[],
    run: |workspace| as_one_check(features::by_default(workspace)),
};

const EACH_FEATURE: Stage = Stage {
    name: "each feature",
    description: "no warning in a crate that users may name, without features and with each feature alone",
    remedy: "add the missing `#[cfg]`, or make the feature enable what it uses",
    needs: &[],
    run: |workspace| Ok(Count::passed(features::each_alone(workspace)?)),
};

const NEIGHBOURS: Stage = Stage {
    name: "neighbours",
    description: "the library resolves beside common crates, and runs with the oldest rusqlite and each TLS provider",
    remedy: "widen the version range or remove the feature that conflicts; the project is in target/neighbours",
    needs: &[POSTGRES, System(Program::OpenSsl)],
    run: |workspace| Ok(Count::passed(neighbours::check(workspace)?)),
};

const WORKFLOW: Stage = Stage {
    name: "workflow",
    description: "actionlint accepts the hosted workflow",
    remedy: "fix what it reports in .github/workflows",
    needs: &[Tool::Conda(&ACTIONLINT)],
    run: |workspace| as_one_check(lint_workflow(workspace)),
};

const BUILD: Stage = Stage {
    name: "build",
    description: "every target compiles with no warning from clippy or rustdoc",
    remedy: "fix what the compiler, clippy or rustdoc reports; an `#[allow]` needs a reason",
    needs: &[],
    run: |workspace| as_one_check(compiler::build(workspace)),
};

pub(super) const TESTS: Stage = Stage {
    name: "tests",
    description: "unit, compile-fail, crash and end-to-end tests",
    remedy: "run one alone: `cargo test -p <crate> --all-features <name>`; if a golden changed on purpose: `cargo xtask bless`",
    needs: &[RUNNER],
    run: tests::all,
};

pub(super) const QUICK_TESTS: Stage = Stage {
    name: "tests",
    description: "the fast tests, which need no other program",
    remedy: "run one alone: `cargo test -p <crate> --all-features <name>`",
    needs: &[],
    run: tests::quick,
};

pub(super) const WITHOUT_TLS: Stage = Stage {
    name: "without tls",
    description: "without the `tls` feature, the PostgreSQL store rejects an address that requires encryption",
    remedy: "run `cargo test -p saga-postgres encrypted`",
    needs: &[RUNNER, POSTGRES],
    run: tests::without_tls,
};

const INTEGRATIONS: Stage = Stage {
    name: "integrations",
    description: "the adapters for other drivers, the recipes and the checkout example have no warning and pass their tests",
    remedy: "run `cargo test --all-features` in the folder `integrations`; Diesel links to libpq, which is Debian's `libpq-dev`",
    needs: &[POSTGRES, PGBOUNCER, Tool::Venv(&packages::LOCALSTRIPE), Tool::Crate(&CARGO_DENY)],
    run: integrations::check,
};

const STORM: Stage = Stage {
    name: "storm",
    description: "45 seconds of random worker kills neither duplicate nor lose an effect",
    remedy: "run `cargo xtask test --full --from storm` with the `SAGA_CRASH_SEED` that it prints",
    needs: &[RUNNER, POSTGRES, PGBOUNCER, System(Program::MySql), FAKETIME],
    run: tests::storm,
};

const OPENAPI: Stage = Stage {
    name: "openapi",
    description: "schemathesis finds no fault in the HTTP API, and a generated Python client completes an order",
    remedy: "run `cargo test -p saga-cli api::python -- --ignored`",
    needs: &[RUNNER, Tool::Venv(&packages::OPENAPI)],
    run: tests::openapi,
};

const POSTGRES_VERSIONS: Stage = Stage {
    name: "postgres versions",
    description: "the conformance suite and the tests that depend on the version pass on PostgreSQL 14 and 18",
    remedy: "run `cargo test -p saga-postgres --all-features <name>` with the `SAGA_POSTGRES` that it prints; as root, the user `postgres` must be able to read that folder",
    needs: &[RUNNER, Tool::Conda(&POSTGRES_14), Tool::Conda(&POSTGRES_18), PGBOUNCER, System(Program::OpenSsl)],
    run: tests::postgres_versions,
};

const MYSQL: Stage = Stage {
    name: "mysql",
    description: "the conformance suite, the fault tests and the crash tests pass on MySQL 8.4 as on MariaDB",
    remedy: "run the test with the variables that the stage prints; as root, the user `postgres` must be able to read that folder",
    needs: &[RUNNER, Tool::Conda(&MYSQL_8), FAKETIME],
    run: tests::mysql,
};

const PROXY: Stage = Stage {
    name: "proxy",
    description: "behind a real proxy, each difference between the shop's books and its provider's has a review",
    remedy: "run `cargo test -p shop proxy:: -- --ignored` with the `SAGA_TRAEFIK` that the stage prints",
    needs: &[RUNNER, POSTGRES, Tool::Conda(&TRAEFIK)],
    run: tests::proxy,
};

const DRILL: Stage = Stage {
    name: "drill",
    description: "the shop loses a minute of commits, and its books agree with its services' after the runbook",
    remedy: "run `cargo build -p saga-cli`, and then `cargo test -p shop drill:: -- --ignored`",
    needs: &[RUNNER, POSTGRES],
    run: tests::drill,
};

const UPGRADE: Stage = Stage {
    name: "upgrade",
    description: "a PostgreSQL store of each release with a million journal rows is upgraded while old workers keep writing",
    remedy: "run `SAGA_UPGRADE_ROWS=1000000 cargo test -p saga-postgres --all-features upgrade::old_workers`",
    needs: &[RUNNER, POSTGRES],
    run: tests::upgrade,
};

pub(super) const DOCTESTS: Stage = Stage {
    name: "doctests",
    description: "the examples in the documentation compile and run",
    remedy: "run one crate alone: `cargo test --doc -p <crate>`",
    needs: &[],
    run: tests::doctests,
};

const PUBLIC_ITEMS: Stage = Stage {
    name: "public items",
    description: "the public items and JSON keys of earlier releases still exist",
    remedy: "keep the old name or key beside the new one: see tests/compat/README.md; alone: `cargo xtask compat`",
    needs: &[],
    run: compat::public_items,
};

const COMPAT: Stage = Stage {
    name: "compat",
    description: "the unchanged programs and the stored runs of earlier releases still work, without warnings",
    remedy: "fix the library, not the program: see tests/compat/README.md; alone: `cargo xtask compat`",
    needs: compat::NEEDS,
    run: compat::programs,
};

const INSTALL: Stage = Stage {
    name: "install",
    description: "a new user can install the library and run the README's program",
    remedy: "run `cargo xtask install-check`; if it fails, it keeps its files in the system's temporary folder",
    needs: install::NEEDS,
    run: |workspace| as_one_check(install::check(workspace, install::Installations::OneFromEachSource)),
};

const FUZZ: Stage = Stage {
    name: "fuzz",
    description: "libFuzzer finds no failing input in a few seconds per target",
    remedy: "reproduce the failure with the printed command, fix it, and add the input to fuzz/corpus",
    needs: &[System(Program::CppCompiler)],
    run: |workspace| fuzz::check(workspace).map(Count::passed).map_err(Failed::from),
};

const MUTANTS: Stage = Stage {
    name: "mutants",
    description: "the simulator finds every bug that is injected into the library",
    remedy: "a missed mutant is a gap in the simulator: add the missing invariant or saga; see docs/searching-for-bugs.md",
    needs: &[],
    run: |workspace| mutants::check(workspace).map(Count::passed).map_err(Failed::from),
};

const BODIES: Stage = Stage {
    name: "bodies",
    description: "random sagas that compile keep the order of their steps and the engine's invariants",
    remedy: "add the printed body to tests/ui/fail, and make the macro or the order rules reject it",
    needs: &[],
    run: |workspace| {
        // Fewer than `cargo xtask bodies` generates, to save time.
        let options = bodies::Options { count: 200, ..bodies::Options::default() };
        bodies::check(workspace, &options).map(Count::passed).map_err(Failed::from)
    },
};

const METAMORPHIC: Stage = Stage {
    name: "metamorphic",
    description: "moving code into a part, or rewriting it equivalently, does not change the compiler's verdict",
    remedy: "fix the check that treats the printed program differently from its original; alone: `cargo xtask metamorphic`",
    needs: &[],
    run: |workspace| as_one_check(metamorphic::check(workspace, metamorphic::DEFAULT_SEED)),
};

const BOOK: Stage = Stage {
    name: "book",
    description: "the links between Markdown pages work, and every Rust snippet comes from a compiled file",
    remedy: "run `cargo xtask book` to update the snippets; see book/README.md",
    needs: &[],
    run: |workspace| as_one_check(book::check(workspace)),
};

const SITE: Stage = Stage {
    name: "site",
    description: "the book and the API documentation build, and every link in and between them works",
    remedy: "fix the link or the citation; see book/README.md; alone: `cargo xtask site`",
    needs: site::NEEDS,
    run: |workspace| as_one_check(site::build(workspace)),
};

const TUTORIAL: Stage = Stage {
    name: "tutorial",
    description: "every page of the tutorial works as written, and prints what it shows",
    remedy: "run `cargo xtask tutorial`, and fix the page or the library; see book/README.md",
    needs: book::TUTORIAL_NEEDS,
    run: |workspace| as_one_check(book::follow_tutorial(workspace)),
};

const EXAMPLE: Stage = Stage {
    name: "example",
    description: "the README's main example runs unattended",
    remedy: "run `cargo run -p approval` and fix what it reports",
    needs: &[],
    run: |workspace| as_one_check(run_example(workspace)),
};

fn as_one_check(result: Result<()>) -> Result<Count, Failed> {
    result.map(|()| Count::passed(1)).map_err(Failed::from)
}

fn dependencies(workspace: &Workspace) -> Result<()> {
    let mut deny = CARGO_DENY.command(workspace);
    deny.args(["--locked", "check", "licenses", "bans", "sources"]);
    run_command(deny)
}

fn lint_workflow(workspace: &Workspace) -> Result<()> {
    let mut actionlint = Command::new(ACTIONLINT.path(workspace));
    actionlint.arg(".github/workflows/ci.yml").current_dir(&workspace.root);
    run_command(actionlint)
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
