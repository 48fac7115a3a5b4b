//! Builds `tests/generated` with many families (a root saga, its parts and the sagas it starts), and simulates them.

use crate::Result;
use crate::command::run_command;
use crate::workspace::Workspace;

const PACKAGE: &str = "saga-generated";

/// Runs `walks` random schedules for each of `count` families, starting at family number `first`.
pub(super) fn search(workspace: &Workspace, first: u64, count: u64, walks: u64) -> Result<()> {
    let mut run = workspace.cargo_optimised(&["run", "--quiet", "--package", PACKAGE]);
    // Simulations mostly run engine code. Optimizing the sagas or SQLite would cost more build time than it saves.
    for package in [PACKAGE, "libsqlite3-sys"] {
        run.args(["--config", &format!("profile.dev.package.{package}.opt-level=0")]);
    }
    run.env("SAGA_FIRST_FAMILY", first.to_string()).env("SAGA_FAMILIES", count.to_string());
    run.args(["--", &walks.to_string()]);
    run_command(run)
}
