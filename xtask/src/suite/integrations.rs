//! Checks the workspace `integrations`, whose dependencies are too heavy for the default check.

use crate::command::run_command;
use crate::runners::run_libtest;
use crate::stage::{Count, Failed};
use crate::tools::crates::CARGO_DENY;
use crate::workspace::Workspace;

pub(super) fn check(workspace: &Workspace) -> Result<Count, Failed> {
    let cargo = |arguments: &[&str]| {
        let mut command = workspace.cargo(arguments);
        command.current_dir(workspace.root.join("integrations"));
        command.env("CARGO_TARGET_DIR", workspace.target.join("integrations"));
        command
    };
    run_command(cargo(&["fmt", "--check"]))?;
    // This workspace has several versions of a driver on purpose, so `bans` does not apply.
    let mut deny = CARGO_DENY.command(workspace);
    deny.args(["--manifest-path", "integrations/Cargo.toml", "--locked"]);
    deny.args(["check", "--config", "deny.toml", "licenses", "sources"]);
    run_command(deny)?;
    run_command(cargo(&["clippy", "--locked", "--all-features", "--all-targets", "--", "-D", "warnings"]))?;
    let mut rustdoc = cargo(&["doc", "--locked", "--all-features", "--no-deps"]);
    rustdoc.env("RUSTDOCFLAGS", "-D warnings");
    run_command(rustdoc)?;
    run_libtest(cargo(&["test", "--locked", "--all-features"]))
}
