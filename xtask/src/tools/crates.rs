//! The development tools from crates.io. A missing one is downloaded or built into the target folder.

use super::packages::{conda_command, has_micromamba};
use crate::Result;
use crate::command::run_command;
use crate::workspace::Workspace;
use std::process::Command;

/// The test runner. It provides test groups, timeouts and one process per test.
pub(crate) const NEXTEST: Crate = Crate {
    program: "cargo-nextest",
    version: "0.9.151",
    accepted: |output| output.starts_with("cargo-nextest 0.9."),
    probe: &["nextest", "--version"],
    // Without its self-updater it needs no TLS stack, which halves the build time.
    features: &["default-no-update"],
    conda_package: None,
};

/// Builds the book.
pub(crate) const MDBOOK: Crate = Crate {
    program: "mdbook",
    version: "0.5.4",
    accepted: |output| output.starts_with("mdbook v0.5."),
    probe: &["--version"],
    // Leaves out the local web server, which needs an async stack.
    features: &["search"],
    conda_package: Some("mdbook=0.5"),
};

/// Checks the dependencies against `deny.toml`.
pub(crate) const CARGO_DENY: Crate = Crate {
    program: "cargo-deny",
    version: "0.19.0",
    // Its configuration format can change in any minor version.
    accepted: |output| output.starts_with("cargo-deny 0.19."),
    probe: &["--version"],
    features: &[],
    conda_package: Some("cargo-deny=0.19"),
};

/// A development tool that is published on crates.io.
pub(crate) struct Crate {
    pub(super) program: &'static str,
    /// The version to build from source.
    pub(super) version: &'static str,
    /// Returns whether the output of the probe shows a usable version.
    accepted: fn(&str) -> bool,
    /// The arguments that print the version.
    probe: &'static [&'static str],
    features: &'static [&'static str],
    /// The prebuilt package on conda-forge. It is used instead of a source build if `micromamba` is installed.
    conda_package: Option<&'static str>,
}

impl Crate {
    /// Returns a command for the tool. A copy in the target folder comes before one on `PATH`.
    pub(crate) fn command(&self, workspace: &Workspace) -> Command {
        let roots = [workspace.tools(), workspace.tools().join(self.program)];
        let local = roots.map(|root| root.join("bin").join(self.program)).into_iter().find(|path| path.exists());
        let mut command = local.map_or_else(|| Command::new(self.program), Command::new);
        command.current_dir(&workspace.root);
        command
    }

    pub(super) fn is_installed(&self, workspace: &Workspace) -> bool {
        let output = self.command(workspace).args(self.probe).output();
        output.is_ok_and(|output| output.status.success() && (self.accepted)(&String::from_utf8_lossy(&output.stdout)))
    }

    /// Returns the prebuilt package, if it can be downloaded here.
    pub(super) fn prebuilt(&self) -> Option<&'static str> {
        let package = self.conda_package?;
        if has_micromamba() { Some(package) } else { None }
    }

    pub(super) fn install(&self, workspace: &Workspace) -> Result<()> {
        if let Some(package) = self.prebuilt() {
            match run_command(conda_command(package, &workspace.tools().join(self.program))) {
                Ok(()) if self.is_installed(workspace) => return Ok(()),
                _ => println!("  cannot download {}, so it is built from source", self.program),
            }
        }
        let build_folder = workspace.tools().join("build").join(self.program);
        let mut install = workspace.cargo(&["install", "--locked", "--version", self.version, "--no-default-features"]);
        install.args(self.features.iter().flat_map(|feature| ["--features", feature])).arg(self.program);
        install.arg("--root").arg(workspace.tools()).arg("--target-dir").arg(&build_folder);
        // A debug build compiles in a third of the time, and these tools mostly wait for other processes anyway.
        install.arg("--debug").arg("--config").arg(workspace.root.join(".cargo/config.toml"));
        run_command(install)?;
        // Only the binary is needed. A failure to remove the build folder only wastes space.
        let _ = std::fs::remove_dir_all(build_folder);
        Ok(())
    }
}
