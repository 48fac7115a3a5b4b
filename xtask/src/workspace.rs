//! The workspace's layout, from `cargo metadata`, and the cargo commands that run in it.

use crate::Result;
use serde_json::Value;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// If this variable is set, the largest tests run a sample of their cases, and only the published crates are
/// documented.
pub(crate) const SHORT: &str = "SAGA_SHORT_TESTS";

/// The environment of a non-incremental build. Cargo already builds crates in parallel, so splitting a crate into
/// several codegen units only adds work.
pub(crate) const NON_INCREMENTAL: [(&str, &str); 3] = [
    ("CARGO_INCREMENTAL", "0"),
    ("CARGO_PROFILE_DEV_CODEGEN_UNITS", "1"),
    ("CARGO_PROFILE_DEV_BUILD_OVERRIDE_CODEGEN_UNITS", "1"),
];

/// The crates whose items `saga-core` re-exports. Each comes after its dependencies.
pub(crate) const INTERNAL_CRATES: &[&str] = &[
    "saga-model",
    "saga-store",
    "saga-store-suite",
    "saga-engine",
    "saga-http",
    "saga-operator",
    "saga-testing",
    "saga-simulate",
];

/// The workspace, as cargo describes it.
#[derive(Debug)]
pub(crate) struct Workspace {
    /// The folder with the root Cargo.toml.
    pub(crate) root: PathBuf,
    /// The target folder that all stages share.
    pub(crate) target: PathBuf,
    /// The names and folders of the members.
    pub(crate) members: Vec<(String, PathBuf)>,
    /// The names of the members that a plain `cargo test` covers.
    pub(crate) default_members: Vec<String>,
    /// The member to check, or `None` for all.
    pub(crate) only: Option<String>,
    /// Whether to compile incrementally. That slows the first build, so it is enabled only for the checks that
    /// developers run after each edit.
    pub(crate) incremental: bool,
    /// Whether the check has to fit into the time limit of CI: see [`SHORT`], and nextest's profile `short`.
    pub(crate) is_short: bool,
}

impl Workspace {
    /// Loads the workspace from `cargo metadata`.
    pub(crate) fn find() -> Result<Workspace> {
        let root = root()?;
        let metadata = metadata(&root, &["--no-deps"])?;
        let target = metadata["target_directory"].as_str().ok_or("cargo metadata names no target directory")?;
        let members = packages(&metadata)
            .filter_map(|package| {
                let folder = Path::new(package["manifest_path"].as_str()?).parent()?;
                Some((package["name"].as_str()?.to_owned(), folder.to_owned()))
            })
            .collect();
        let default_ids = metadata["workspace_default_members"].as_array().cloned().unwrap_or_default();
        let default_members = packages(&metadata)
            .filter(|package| default_ids.contains(&package["id"]))
            .filter_map(|package| Some(package["name"].as_str()?.to_owned()))
            .collect();
        let target = target.into();
        Ok(Workspace { root, target, members, default_members, only: None, incremental: false, is_short: false })
    }

    /// Returns whether a member has this name.
    pub(crate) fn has(&self, package: &str) -> bool {
        self.members.iter().any(|(name, _)| name == package)
    }

    /// Returns whether the selected packages include a library. If they do not, cargo rejects `--lib` and `--doc`.
    pub(crate) fn has_libraries(&self) -> bool {
        let is_checked = |name: &String| self.only.as_ref().is_none_or(|only| only == name);
        self.members.iter().any(|(name, folder)| is_checked(name) && folder.join("src/lib.rs").exists())
    }

    /// Returns the cargo arguments that select the checked packages.
    pub(crate) fn selected(&self) -> Vec<&str> {
        self.only.as_deref().map_or(vec!["--workspace"], |only| vec!["--package", only])
    }

    /// Returns a cargo command in the workspace. Its `PATH` includes the tools that [`crate::tools`] installs.
    pub(crate) fn cargo(&self, arguments: &[&str]) -> Command {
        let mut command = cargo(&self.root);
        command.args(arguments).env("PATH", self.path_with_tools());
        if self.is_short {
            command.env(SHORT, "1");
        }
        if !self.incremental {
            command.envs(NON_INCREMENTAL);
        }
        command
    }

    /// Returns the target triple of this machine.
    pub(crate) fn host(&self) -> Result<String> {
        let output = self.cargo(&["--version", "--verbose"]).output();
        let output = output.map_err(|error| format!("cannot start cargo: {error}"))?;
        let text = String::from_utf8_lossy(&output.stdout);
        let host = text.lines().find_map(|line| line.strip_prefix("host: "));
        host.map(str::to_owned).ok_or_else(|| "`cargo --version --verbose` printed no host".to_owned())
    }

    /// Returns the target folder of [`Workspace::cargo_optimised`]. It is separate so that a mutated binary cannot
    /// replace the real one.
    pub(crate) fn optimised_target(&self) -> PathBuf {
        self.target.join("optimised")
    }

    /// Returns a cargo command for the CPU-bound mutants, bodies and fuzz targets, which share one target folder.
    pub(crate) fn cargo_optimised(&self, arguments: &[&str]) -> Command {
        let mut command = self.cargo(arguments);
        command.env("CARGO_TARGET_DIR", self.optimised_target()).env("CARGO_PROFILE_DEV_OPT_LEVEL", "1");
        // Disable local LTO, with which rustc would optimise each crate a second time across its codegen units.
        command.env("CARGO_PROFILE_DEV_LTO", "off");
        command
    }

    /// Returns the folder into which missing tools are installed.
    pub(crate) fn tools(&self) -> PathBuf {
        self.target.join("tools")
    }

    /// Returns `PATH` with the workspace's own tools first.
    pub(crate) fn path_with_tools(&self) -> OsString {
        let existing = std::env::var_os("PATH").unwrap_or_default();
        let all = std::iter::once(self.tools().join("bin")).chain(std::env::split_paths(&existing));
        // Joining fails only if a folder name contains the separator. The tools are then reported as missing.
        std::env::join_paths(all).unwrap_or(existing)
    }
}

/// Returns the packages in the output of `cargo metadata`.
pub(crate) fn packages(metadata: &Value) -> impl Iterator<Item = &Value> {
    metadata["packages"].as_array().into_iter().flatten()
}

/// Returns the targets of a package: its library, binaries, examples and tests.
pub(crate) fn targets(package: &Value) -> impl Iterator<Item = &Value> {
    package["targets"].as_array().into_iter().flatten()
}

/// Returns the workspace root, which is the parent of xtask's folder.
pub(crate) fn root() -> Result<PathBuf> {
    // `cargo run` sets this variable at run time. The compile-time path is a fallback for running the binary directly.
    let manifest_dir = std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Path::new(&manifest_dir).parent().map(Path::to_owned).ok_or_else(|| "xtask's folder has no parent".to_owned())
}

/// Runs `cargo metadata` and parses its output.
pub(crate) fn metadata(root: &Path, arguments: &[&str]) -> Result<Value> {
    let mut command = cargo(root);
    command.args(["metadata", "--format-version=1", "--locked"]).args(arguments).stderr(Stdio::inherit());
    let output = command.output().map_err(|error| format!("cannot start cargo: {error}"))?;
    if !output.status.success() {
        return Err("`cargo metadata` failed; see its output above".into());
    }
    serde_json::from_slice(&output.stdout).map_err(|error| format!("cargo metadata is not JSON: {error}"))
}

fn cargo(root: &Path) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(root);
    // Remove the variables that `cargo run` set for xtask. The build script of `ring` watches them, so it would
    // otherwise rerun whenever xtask and manual cargo commands alternate.
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
            command.env_remove(name);
        }
    }
    command
}
