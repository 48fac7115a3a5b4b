//! Updates the goldens (expected outputs): compiler messages, macro expansions, the list of faults, and the
//! trace of the engine's decisions.

use crate::command::run_command;
use crate::workspace::Workspace;
use crate::{Result, bodies};
use std::process::Command;

/// A nextest filter for the tests that have goldens.
const GOLDEN_TESTS: &str =
    "package(saga-tests) | package(saga-macros) | test(the_readme_shows_this_list) | test(golden_trace)";

/// Records the goldens, then runs the same tests again to verify that the output is reproducible.
pub(crate) fn run(workspace: &Workspace) -> Result<()> {
    let arguments = ["nextest", "run", "--workspace", "--all-features", "-E", GOLDEN_TESTS];
    let mut record = workspace.cargo(&arguments);
    record.env("TRYBUILD", "overwrite").env("UPDATE_GOLDENS", "1");
    run_command(record)?;
    let mut verify = workspace.cargo(&arguments);
    verify.env_remove("TRYBUILD").env_remove("UPDATE_GOLDENS");
    run_command(verify)?;
    bodies::record_trace(workspace)?;
    println!("\nthe goldens are updated; review the changes before you commit them:");
    let mut changed = Command::new("git");
    changed.current_dir(&workspace.root).args(["status", "--short"]);
    run_command(changed)
}
