//! The two checks of databases that are too long for `cargo xtask test --full`, or need somebody's server. Each has a program of its own.

use crate::stage::succeed;
use crate::workspace::Workspace;
use crate::{Outcome, tools};
use std::ffi::OsString;

pub(crate) fn cluster(workspace: &Workspace, words: &[OsString]) -> Outcome<()> {
    tools::patroni()?;
    succeed(workspace.cargo(&["build", "--locked", "--package", "saga-crash", "--bins"]))?;
    if !words.iter().any(|word| word.to_string_lossy().starts_with("--only")) {
        let restore = ["test", "--locked", "--package", "saga-crash", "--test", "all", "restore_cluster::"];
        let mut test = workspace.cargo(&restore);
        test.args(["--", "--ignored"]);
        succeed(test)?;
    }
    run(workspace, &["--package", "saga-crash", "--bin", "cluster-faults"], words)
}

pub(crate) fn conformance(workspace: &Workspace, words: &[OsString]) -> Outcome<()> {
    run(workspace, &["--package", "saga-conformance"], words)
}

/// No message repeats the words: they may have a password.
fn run(workspace: &Workspace, program: &[&str], words: &[OsString]) -> Outcome<()> {
    let mut command = workspace.cargo(&["run", "--quiet", "--locked"]);
    let status = command.args(program).arg("--").args(words).status().map_err(|error| format!("cargo: {error}"))?;
    if status.success() { Ok(()) } else { Err("the check failed".to_owned()) }
}
