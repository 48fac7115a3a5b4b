//! Installs the peers into the target folder: npm packages, Temporal's server from conda-forge, and two Rust programs.
//!
//! The lock files in `benches/peers` pin all versions.

use crate::Result;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The version of Node.js that `peers/package.json` requires.
const MIN_NODE_VERSION: [u32; 2] = [26, 0];

/// The files to copy: npm's inputs and the scripts. Node.js resolves imports relative to a script, so the scripts must
/// be next to `node_modules`.
const NODE_FILES: [&str; 7] =
    [".npmrc", "package.json", "package-lock.json", "load.mjs", "dbos.mjs", "temporal.mjs", "temporal-workflows.mjs"];

/// Returns the folder with the peers' source files.
fn sources() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("peers")
}

/// Returns the installation folder, inside this program's target folder.
pub(super) fn folder() -> Result<PathBuf> {
    let program = std::env::current_exe()?;
    let target = program.parent().and_then(Path::parent).ok_or("this program is not in a target folder")?;
    Ok(target.join("peers"))
}

/// Installs the npm packages and the scripts that use them.
pub(super) fn node_packages() -> Result<()> {
    let (node, npm) = (version_of("node"), version_of("npm"));
    let numbers = node.iter().flat_map(|version| version.trim_start_matches('v').split('.'));
    if numbers.map_while(|number| number.parse::<u32>().ok()).lt(MIN_NODE_VERSION) || npm.is_none() {
        let [major, minor] = MIN_NODE_VERSION;
        let [node, npm] = [node, npm].map(|version| version.unwrap_or_else(|| "none".to_owned()));
        return Err(format!(
            "DBOS, Restate and Temporal need Node.js {major}.{minor} or newer with npm (https://nodejs.org). \
             Found Node.js: {node}, npm: {npm}"
        )
        .into());
    }
    let folder = folder()?;
    fs::create_dir_all(&folder)?;
    for file in NODE_FILES {
        fs::copy(sources().join(file), folder.join(file))?;
    }
    once_per_lock("package-lock.json", || {
        eprintln!("installing the peers' npm packages, once");
        run("npm ci", Command::new("npm").arg("ci").current_dir(&folder))
    })
}

/// Installs Temporal's command, which contains its development server, as `temporal/bin/temporal`.
pub(super) fn temporal_server() -> Result<()> {
    once_per_lock("conda-lock.txt", || {
        let installer = ["micromamba", "mamba", "conda"].into_iter().find(|program| version_of(program).is_some());
        let installer =
            installer.ok_or("Temporal's server comes from conda-forge: install micromamba, mamba or conda")?;
        eprintln!("installing Temporal's server, once");
        let mut command = Command::new(installer);
        command.args(["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", "--prefix"]);
        run(installer, command.arg(folder()?.join("temporal")).arg("--file").arg(sources().join("conda-lock.txt")))
    })
}

/// Builds the crate in `benches/peers/<name>`. Its program is then in `<name>/release`.
pub(super) fn rust_program(name: &str) -> Result<()> {
    let target = folder()?.join(name);
    if !target.exists() {
        eprintln!("building the program for {name}: a few minutes, once");
    }
    // Run cargo inside the checkout, so that it uses the workspace's toolchain.
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["build", "--release", "--locked", "--quiet", "--target-dir"]).arg(target);
    run("cargo build", cargo.current_dir(sources().join(name)))
}

/// Calls `install`, unless it has already succeeded with the same contents of the lock file.
fn once_per_lock(lock: &str, install: impl FnOnce() -> Result<()>) -> Result<()> {
    let (wanted, marker) = (fs::read(sources().join(lock))?, folder()?.join(format!("installed-{lock}")));
    if fs::read(&marker).ok().as_ref() != Some(&wanted) {
        // An interrupted installation must be repeated, whatever the lock file says by then.
        fs::write(&marker, "")?;
        install()?;
        fs::write(marker, wanted)?;
    }
    Ok(())
}

/// Returns a program's version, or `None` if it is not installed.
fn version_of(program: &str) -> Option<String> {
    let output = Command::new(program).arg("--version").output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn run(name: &str, command: &mut Command) -> Result<()> {
    let status = command.stdout(Stdio::null()).status().map_err(|error| format!("cannot start `{name}`: {error}"))?;
    if status.success() { Ok(()) } else { Err(format!("`{name}` failed; see its output above").into()) }
}
