//! Database checks that take too long for `cargo xtask test --full`, or that need an external server.

use crate::command::run_command;
use crate::workspace::Workspace;
use crate::{Result, tools};
use saga_programs::Program;
use std::ffi::OsString;

pub(crate) fn cluster(workspace: &Workspace, arguments: &[OsString]) -> Result<()> {
    let programs = [Program::Postgres, Program::Etcd, Program::Patroni, Program::HaProxy, Program::Faketime];
    tools::require(workspace, &programs.map(tools::Tool::System))?;
    run_command(workspace.cargo(&["build", "--locked", "--package", "saga-crash", "--bins"]))?;
    if !arguments.iter().any(|argument| argument.to_string_lossy().starts_with("--only")) {
        let restore = ["test", "--locked", "--package", "saga-crash", "--test", "crash", "restore_cluster::"];
        let mut test = workspace.cargo(&restore);
        test.args(["--", "--ignored"]);
        run_command(test)?;
    }
    run(workspace, &["--package", "saga-crash", "--bin", "cluster-faults"], arguments)
}

pub(crate) fn conformance(workspace: &Workspace, arguments: &[OsString]) -> Result<()> {
    run(workspace, &["--package", "saga-conformance"], arguments)
}

/// Runs a check's program. The arguments are never printed, because they may contain a password.
fn run(workspace: &Workspace, program: &[&str], arguments: &[OsString]) -> Result<()> {
    let mut command = workspace.cargo(&["run", "--quiet", "--locked"]);
    let status = command.args(program).arg("--").args(arguments).status().map_err(|error| format!("cargo: {error}"))?;
    if status.success() { Ok(()) } else { Err("the check failed".to_owned()) }
}
