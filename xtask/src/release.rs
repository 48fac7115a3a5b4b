//! Prepares the packages of a release, and publishes them in a dry run. `docs/releasing.md` has the whole procedure.

use crate::addresses::Addresses;
use crate::command::run_command;
use crate::workspace::Workspace;
use crate::{Result, book, files};

/// The manifest of the adapters' workspace, which cannot inherit from the root's.
const INTEGRATIONS: &str = "integrations/Cargo.toml";

/// Copies the project's addresses to the files that need them, and builds each package as crates.io would get it.
pub(crate) fn prepare(workspace: &Workspace) -> Result<()> {
    let Some(addresses) = Addresses::read(&workspace.root)? else {
        return Err(
            "a release needs the project's addresses: set `repository` and `documentation` in Cargo.toml".to_owned()
        );
    };
    let integrations = workspace.root.join(INTEGRATIONS);
    files::write(&integrations, &addresses.applied_to(&files::read(&integrations)?))?;
    book::write(workspace)?;
    run_command(workspace.cargo(&["publish", "--workspace", "--dry-run", "--allow-dirty", "--locked"]))
}
