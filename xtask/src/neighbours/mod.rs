//! Checks that the library fits beside the crates that an application already has.
//!
//! These crates conflict with the workspace's, or would slow its build, so each check generates a project of its own.

mod application;
mod project;
mod resolution;

use crate::Result;
use crate::workspace::Workspace;

/// Returns the number of checks.
pub(crate) fn check(workspace: &Workspace) -> Result<u64> {
    Ok(resolution::check(workspace)? + application::check(workspace)?)
}
