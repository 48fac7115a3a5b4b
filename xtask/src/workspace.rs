//! Where the workspace lies and what cargo knows of it. The only place that reads `cargo metadata`.

use crate::Outcome;
use serde_json::Value;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// With this variable, the largest tests play a sample of their cases, and only the published crates are documented.
pub(crate) const SHORT: &str = "SAGA_SHORT_TESTS";

/// The crates whose items `saga-core` re-exports. Each comes after its dependencies.
pub(crate) const INTERNAL_CRATES: &[&str] =
    &["saga-model", "saga-store", "saga-store-suite", "saga-engine", "saga-operator", "saga-simulate"];

/// The workspace, as cargo describes it.
#[derive(Debug)]
pub(crate) struct Workspace {
    /// The folder of the workspace's own Cargo.toml.
    pub(crate) root: PathBuf,
    /// The one target folder that all stages share.
    pub(crate) target: PathBuf,
    /// The names and folders of the members.
    pub(crate) members: Vec<(String, PathBuf)>,
    /// The only member that a check is about.
    pub(crate) only: Option<String>,
    /// Whether the compiler keeps incremental state. That slows the first build, so only the checks that follow each edit ask for it.
    pub(crate) incremental: bool,
    /// Whether the check has to fit into the time limit of CI: see [`SHORT`].
    pub(crate) is_short: bool,
}

impl Workspace {
    /// Asks cargo.
    pub(crate) fn find() -> Outcome<Workspace> {
        let root = root()?;
        let metadata = metadata(&root, &["--no-deps"])?;
        let target = metadata["target_directory"].as_str().ok_or("cargo metadata names no target directory")?;
        let members = packages(&metadata)
            .filter_map(|package| {
                let folder = Path::new(package["manifest_path"].as_str()?).parent()?;
                Some((package["name"].as_str()?.to_owned(), folder.to_owned()))
            })
            .collect();
        Ok(Workspace { target: target.into(), root, members, only: None, incremental: false, is_short: false })
    }

    /// Whether a member has this name.
    pub(crate) fn has(&self, package: &str) -> bool {
        self.members.iter().any(|(name, _)| name == package)
    }

    /// Whether the check includes a library. Cargo refuses `--lib` and `--doc` otherwise.
    pub(crate) fn has_libraries(&self) -> bool {
        let is_checked = |name: &String| self.only.as_ref().is_none_or(|only| only == name);
        self.members.iter().any(|(name, folder)| is_checked(name) && folder.join("src/lib.rs").exists())
    }

    /// What a check is about, as cargo takes it.
    pub(crate) fn selected(&self) -> Vec<&str> {
        self.only.as_deref().map_or(vec!["--workspace"], |only| vec!["--package", only])
    }

    /// A cargo command in the workspace, which also finds the tools that [`crate::tools`] installs.
    pub(crate) fn cargo(&self, arguments: &[&str]) -> Command {
        let mut command = cargo(&self.root);
        command.args(arguments).env("PATH", self.path_with_tools());
        // rustc allocates with jemalloc, and large crates compile faster with huge pages. Many kernels give them only on request.
        if Path::new("/sys/kernel/mm/transparent_hugepage").exists() && std::env::var_os("MALLOC_CONF").is_none() {
            command.env("MALLOC_CONF", "thp:always,metadata_thp:always");
        }
        if self.is_short {
            command.env(SHORT, "1");
        }
        if !self.incremental {
            command.env("CARGO_INCREMENTAL", "0");
            // Other crates keep the processors busy, and splitting a crate into several units only adds work.
            command.env("CARGO_PROFILE_DEV_CODEGEN_UNITS", "1");
            command.env("CARGO_PROFILE_DEV_BUILD_OVERRIDE_CODEGEN_UNITS", "1");
        }
        command
    }

    /// The target folder of [`Workspace::cargo_optimised`]. A broken program must not lie where the right one of the same name does, and
    /// a build in the background must not hold the lock of the common folder.
    pub(crate) fn built_apart(&self) -> PathBuf {
        self.target.join("optimised")
    }

    /// A cargo command for programs that compute for long: mutants, bodies and fuzz targets. They share their dependencies.
    pub(crate) fn cargo_optimised(&self, arguments: &[&str]) -> Command {
        let mut command = self.cargo(arguments);
        command.env("CARGO_TARGET_DIR", self.built_apart()).env("CARGO_PROFILE_DEV_OPT_LEVEL", "1");
        // By default rustc optimises each crate a second time, across its codegen units.
        command.env("CARGO_PROFILE_DEV_LTO", "off");
        command
    }

    /// Where this workspace installs tools that the machine lacks.
    pub(crate) fn tools(&self) -> PathBuf {
        self.target.join("tools")
    }

    /// `PATH` with the workspace's own tools in front.
    pub(crate) fn path_with_tools(&self) -> OsString {
        let existing = std::env::var_os("PATH").unwrap_or_default();
        let all = std::iter::once(self.tools().join("bin")).chain(std::env::split_paths(&existing));
        // Joining fails only on a folder with the separator in its name; then the tools go unfound and are named as missing.
        std::env::join_paths(all).unwrap_or(existing)
    }
}

/// The packages in cargo's answer.
pub(crate) fn packages(metadata: &Value) -> impl Iterator<Item = &Value> {
    metadata["packages"].as_array().into_iter().flatten()
}

/// The targets of a package in cargo's answer: its library, programs, examples and tests.
pub(crate) fn targets(package: &Value) -> impl Iterator<Item = &Value> {
    package["targets"].as_array().into_iter().flatten()
}

/// The folder above xtask's own.
pub(crate) fn root() -> Outcome<PathBuf> {
    // Cargo says where xtask lies now; the path from its compilation is for when the program is started by hand.
    let own = std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Path::new(&own).parent().map(Path::to_owned).ok_or_else(|| "xtask lies in no folder".to_owned())
}

/// What `cargo metadata` says.
pub(crate) fn metadata(root: &Path, arguments: &[&str]) -> Outcome<Value> {
    let mut command = cargo(root);
    command.args(["metadata", "--format-version=1", "--locked"]).args(arguments).stderr(Stdio::inherit());
    let output = command.output().map_err(|error| format!("cargo cannot be started: {error}"))?;
    if !output.status.success() {
        return Err("`cargo metadata` failed; its words are above".into());
    }
    serde_json::from_slice(&output.stdout).map_err(|error| format!("cargo metadata is not JSON: {error}"))
}

fn cargo(root: &Path) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(root);
    // `cargo run` has set these for xtask. The build script of `ring` watches them, and would run again after each cargo command typed by hand.
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
            command.env_remove(name);
        }
    }
    command
}
