//! Packages two releases of `examples/payments`, builds `tests/upgrade` against each, and runs its scenario.

use super::{Sandbox, Source, unpack};
use crate::command::run_command;
use crate::{Result, files};
use std::path::{Path, PathBuf};
use std::process::Command;

const OLD: &str = "1.0.0";
const NEW: &str = "1.1.0";

/// A package's `Cargo.lock` would need typed-sagas in a registry.
const PACKAGE: &[&str] = &["package", "--quiet", "--no-verify", "--allow-dirty", "--exclude-lockfile"];

/// Runs the check with typed-sagas from `library`. Returns the application's folder, which is in that of the README's
/// program.
pub(super) fn check(sandbox: &Sandbox<'_>, library: &Source) -> Result<PathBuf> {
    println!("  an application with open runs, and two releases of its payments library");
    let workspace = sandbox.workspace;
    let folder = &sandbox.folder;
    run_command(workspace.cargo(&[PACKAGE, &["--package", "payments", "--package", "saga-upgrade"]].concat()))?;
    let project = folder.join(library.name);
    std::fs::create_dir_all(&project).map_err(|error| format!("{}: {error}", project.display()))?;
    let application = unpack(&workspace.target, &format!("saga-upgrade-{}", env!("CARGO_PKG_VERSION")), &project)?;
    let new = unpack(&workspace.target, &format!("payments-{NEW}"), folder)?;
    let old = package_old_release(sandbox, library, &new)?;

    let manifest = files::read(&application.join("Cargo.toml"))?;
    let build = |release: &Path, name: &str| -> Result<PathBuf> {
        // The path takes the place of a registry. The requirement stays `1`.
        let table = "[dependencies.payments]\n";
        let manifest = replace(&manifest, table, &format!("{table}path = '{}'\n", release.display()))?;
        files::write(&application.join("Cargo.toml"), &manifest)?;
        run_command(sandbox.cargo(&application, library, &["build", "--quiet"]))?;
        copy(&sandbox.target().join("debug/saga-upgrade"), &folder.join(name))?;
        Ok(folder.join(name))
    };
    let old = build(&old, "old-application")?;
    let new = build(&new, "new-application")?;
    let mut scenario = Command::new(&new);
    scenario.arg("scenario").args([folder.join("orders.db"), old, new]);
    run_command(scenario)?;
    Ok(application)
}

/// Packages the new release's source with the old one's files and version. Returns the unpacked package.
fn package_old_release(sandbox: &Sandbox<'_>, library: &Source, new: &Path) -> Result<PathBuf> {
    let source = sandbox.folder.join("old-source");
    copy(new, &source)?;
    copy(&sandbox.workspace.root.join("tests/upgrade/payments-1.0/src"), &source)?;
    let version = |version| format!("name = \"payments\"\nversion = \"{version}\"");
    let manifest = source.join("Cargo.toml");
    files::write(&manifest, &replace(&files::read(&manifest)?, &version(NEW), &version(OLD))?)?;
    run_command(sandbox.cargo(&source, library, PACKAGE))?;
    unpack(&sandbox.target(), &format!("payments-{OLD}"), &sandbox.folder)
}

fn replace(manifest: &str, old: &str, new: &str) -> Result<String> {
    let (before, after) = manifest.split_once(old).ok_or_else(|| format!("expected {old:?} in\n{manifest}"))?;
    Ok([before, new, after].concat())
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    let mut copy = Command::new("cp");
    copy.arg("-R").args([from, to]);
    run_command(copy)
}
