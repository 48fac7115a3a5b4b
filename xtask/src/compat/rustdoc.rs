//! Today's public items, by way of rustdoc's JSON. Decides how cargo is brought to write it on a stable compiler; knows nothing of earlier releases.

use super::Lists;
use crate::Outcome;
use crate::stage::succeed;
use crate::workspace::Workspace;
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::process::{Command, ExitCode};

/// Names the crates that are wanted, for the rustdoc that this program then is.
const WANTED: &str = "SAGA_RUSTDOC_FOR";

/// Whether cargo has started this program in place of rustdoc.
pub(crate) fn is_asked() -> bool {
    std::env::var_os(WANTED).is_some()
}

/// Rustdoc, with its unstable options, for the crates that are wanted. For all of cargo, `RUSTC_BOOTSTRAP` would have dependencies built again.
pub(crate) fn described() -> ExitCode {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let name = arguments.iter().position(|word| word == "--crate-name").and_then(|at| arguments.get(at + 1));
    let wanted = std::env::var(WANTED).unwrap_or_default();
    if name.is_some_and(|name| !wanted.split(' ').any(|wanted| name == wanted)) {
        return ExitCode::SUCCESS;
    }
    match Command::new("rustdoc").args(arguments).env("RUSTC_BOOTSTRAP", "1").status() {
        Ok(status) if status.success() => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("rustdoc cannot be started: {error}");
            ExitCode::FAILURE
        }
    }
}

/// The lists of today. They stay in the target folder: those of a release are kept from there.
pub(super) fn lists(workspace: &Workspace, crates: &BTreeSet<&str>) -> Outcome<Lists> {
    let own = std::env::current_exe().map_err(|error| format!("xtask does not find itself: {error}"))?;
    // The same packages and features as the stage `documentation` has: their dependencies are checked already.
    let mut doc =
        workspace.cargo(&["doc", "--workspace", "--lib", "--examples", "--all-features", "--no-deps", "--quiet"]);
    doc.env("RUSTDOC", own).env(WANTED, crates.iter().copied().collect::<Vec<_>>().join(" "));
    doc.env("RUSTDOCFLAGS", "-Zunstable-options --output-format json --cap-lints allow");
    succeed(doc)?;
    let folder = workspace.target.join("compat");
    std::fs::create_dir_all(&folder).map_err(|error| format!("{} cannot be made: {error}", folder.display()))?;
    for name in crates {
        let mut items =
            workspace.cargo(&["run", "--quiet", "--locked", "--manifest-path", "tests/compat/items/Cargo.toml", "--"]);
        items.arg(workspace.target.join("doc").join(name).with_extension("json"));
        items.arg(folder.join(name).with_extension("txt")).env("CARGO_TARGET_DIR", &workspace.target);
        succeed(items)?;
    }
    super::lists(&folder)
}
