//! Installs DBOS and Restate into the target folder: their npm packages, and the Rust service that Restate calls.
//!
//! The lock files in `benches/peers` pin all versions.

use crate::Result;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The oldest major version of Node.js that DBOS supports.
const MIN_NODE_VERSION: u32 = 20;

/// The files to copy: npm's inputs and the DBOS script. Node.js resolves imports relative to the script, so it must be
/// next to `node_modules`.
const FILES: [&str; 4] = [".npmrc", "package.json", "package-lock.json", "dbos.mjs"];

/// Returns the folder with the peers' source files.
fn sources() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("peers")
}

/// Returns the installation folder, inside this program's target folder.
fn folder() -> Result<PathBuf> {
    let program = std::env::current_exe()?;
    let target = program.parent().and_then(Path::parent).ok_or("this program is not in a target folder")?;
    Ok(target.join("peers"))
}

/// Installs the npm packages if necessary, and returns their folder.
pub(super) fn packages() -> Result<PathBuf> {
    let folder = folder()?;
    let node_version = Command::new("node").arg("--version").output().map(|output| output.stdout).unwrap_or_default();
    let node_version = String::from_utf8_lossy(&node_version).trim().to_owned();
    let version = node_version.trim_start_matches('v').split('.').next().and_then(|major| major.parse::<u32>().ok());
    let has_npm = Command::new("npm").arg("--version").output().is_ok_and(|output| output.status.success());
    if version.is_none_or(|version| version < MIN_NODE_VERSION) || !has_npm {
        let found = if node_version.is_empty() { "none" } else { &node_version };
        return Err(format!(
            "DBOS and Restate are installed by npm: install Node.js {MIN_NODE_VERSION} or newer with npm (https://nodejs.org). \
             Found: {found}, {} npm",
            if has_npm { "with" } else { "without" }
        )
        .into());
    }
    fs::create_dir_all(&folder)?;
    for file in FILES {
        fs::copy(sources().join(file), folder.join(file))?;
    }
    // The marker is written only after npm succeeds, so an interrupted installation is repeated.
    let (wanted, installed) = (fs::read(folder.join("package-lock.json"))?, folder.join("installed.json"));
    if fs::read(&installed).ok().as_ref() == Some(&wanted) {
        return Ok(folder);
    }
    eprintln!("installing DBOS and Restate, once");
    let status = Command::new("npm").arg("ci").current_dir(&folder).stdout(Stdio::null()).status()?;
    if !status.success() {
        return Err("`npm ci` failed; see its output above".into());
    }
    fs::write(installed, wanted)?;
    Ok(folder)
}

/// Builds the service that Restate calls, and returns the path of its binary.
pub(super) fn service() -> Result<PathBuf> {
    let target = folder()?.join("restate");
    let program = target.join("release").join("restate-service");
    if !program.exists() {
        eprintln!("building the service for Restate: a few minutes, once");
    }
    // Run cargo inside the checkout, so that it uses the workspace's toolchain.
    let built = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
        .args(["build", "--release", "--locked", "--quiet", "--target-dir"])
        .arg(&target)
        .current_dir(sources().join("restate"))
        .status()
        .map_err(|error| format!("cannot start cargo: {error}"))?;
    if !built.success() {
        return Err("cannot build the service for Restate; see cargo's output above".into());
    }
    Ok(program)
}
