//! Builds `tests/generated` with many families (a root saga, its parts and the sagas it starts), and simulates them.

use crate::Result;
use crate::command::run_command;
use crate::workspace::Workspace;
use std::process::Command;

const PACKAGE: &str = "saga-generated";

/// Runs `walks` random schedules for each of `count` families, starting at family number `first`.
pub(super) fn search(workspace: &Workspace, first: u64, count: u64, walks: u64) -> Result<()> {
    run_command(command(workspace, first, count, walks))
}

/// Like [`search`], but writes the golden trace instead of comparing it.
pub(super) fn record_trace(workspace: &Workspace, first: u64, count: u64, walks: u64) -> Result<()> {
    let mut record = command(workspace, first, count, walks);
    record.env("UPDATE_GOLDENS", "1");
    run_command(record)
}

fn command(workspace: &Workspace, first: u64, count: u64, walks: u64) -> Command {
    let mut run = workspace.cargo_optimised(&["run", "--quiet", "--package", PACKAGE]);
    // Simulations mostly run engine code. Optimizing the sagas or SQLite would cost more build time than it saves.
    for package in [PACKAGE, "libsqlite3-sys"] {
        run.args(["--config", &format!("profile.dev.package.{package}.opt-level=0")]);
    }
    run.env("SAGA_FIRST_FAMILY", first.to_string()).env("SAGA_FAMILIES", count.to_string());
    run.args(["--", &walks.to_string()]);
    run
}
