//! Installs what a check needs, as far as the user's rights allow. It prints its plan before it installs anything.
//!
//! System packages are installed only as root with `apt-get`. Everything else goes into the target folder.

pub(crate) mod crates;
pub(crate) mod packages;

use crate::Result;
use crate::command::run_command;
use crate::workspace::Workspace;
use crates::Crate;
use packages::{Conda, Venv};
use saga_programs::{Missing, Program, on_path};
use std::fmt;
use std::process::Command;

/// Something that a check needs, apart from Rust and a C compiler.
#[derive(Clone, Copy)]
pub(crate) enum Tool {
    /// A program that the system provides.
    System(Program),
    Crate(&'static Crate),
    NpmPackages,
    Venv(&'static Venv),
    Conda(&'static Conda),
}

impl fmt::Display for Tool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Tool::System(program) => program.fmt(f),
            Tool::Crate(tool) => write!(f, "{} {}", tool.program, tool.version),
            Tool::NpmPackages => Program::NpmPackages.fmt(f),
            Tool::Venv(venv) => f.write_str(venv.module),
            Tool::Conda(conda) => f.write_str(conda.package),
        }
    }
}

impl PartialEq for Tool {
    fn eq(&self, other: &Tool) -> bool {
        self.to_string() == other.to_string()
    }
}

impl Tool {
    /// Fails if a program's variable is wrong.
    fn is_installed(self, workspace: &Workspace) -> Result<bool> {
        Ok(match self {
            Tool::System(program) => match program.find() {
                Err(wrong @ Missing::WrongVariable { .. }) => return Err(wrong.into()),
                found => found.is_ok(),
            },
            Tool::Crate(tool) => tool.is_installed(workspace),
            Tool::NpmPackages => packages::has_npm_packages(workspace),
            Tool::Venv(venv) => venv.is_installed(workspace),
            Tool::Conda(conda) => conda.path(workspace).exists(),
        })
    }

    /// Returns the Debian packages to install first: the program itself, or a missing installer.
    fn debian_packages(self) -> &'static [&'static str] {
        match self {
            Tool::System(program) => program.debian_packages(),
            Tool::NpmPackages if on_path("npm").is_none() => &["npm"],
            Tool::Venv(_) if !packages::can_create_venv() => &["python3-venv"],
            _ => &[],
        }
    }

    /// Returns where the tool comes from, or `None` if it cannot be installed here.
    fn source(self, has_apt: bool) -> Option<&'static str> {
        if !has_apt && !self.debian_packages().is_empty() {
            return None;
        }
        match self {
            Tool::System(_) => Some("with apt-get"),
            Tool::Crate(tool) if tool.prebuilt().is_none() => {
                Some("from crates.io, which takes a few minutes to build")
            }
            Tool::Crate(_) | Tool::Conda(_) if packages::has_micromamba() => Some("from conda-forge"),
            Tool::Crate(_) | Tool::Conda(_) => None,
            Tool::NpmPackages => Some("from npm"),
            Tool::Venv(_) => Some("from PyPI"),
        }
    }

    /// Installs the tool into the target folder. Its Debian packages must already be installed.
    fn install(self, workspace: &Workspace) -> Result<()> {
        match self {
            Tool::System(_) => Ok(()),
            Tool::Crate(tool) => tool.install(workspace),
            Tool::NpmPackages => packages::install_npm_packages(workspace),
            Tool::Venv(venv) => venv.install(workspace),
            Tool::Conda(conda) => conda.install(workspace),
        }
    }

    /// The tests would find outdated packages, and fail instead of skipping. Usually there is nothing to remove.
    fn remove_outdated(self, workspace: &Workspace) {
        let folder = match self {
            Tool::NpmPackages => "npm",
            Tool::Venv(venv) => venv.folder,
            _ => return,
        };
        let _ = std::fs::remove_dir_all(workspace.tools().join(folder));
    }

    fn advice(self) -> String {
        match self {
            Tool::System(program) => program.advice(),
            Tool::Crate(tool) => format!("run `cargo install --locked --version {} {}`", tool.version, tool.program),
            Tool::NpmPackages => "needs `npm` on PATH (Debian: `apt-get install npm`) and its registry".to_owned(),
            Tool::Venv(_) => "needs `python3` with venv (Debian: `apt-get install python3-venv`) and PyPI".to_owned(),
            Tool::Conda(_) => "needs `micromamba` on PATH, which downloads it from conda-forge".to_owned(),
        }
    }
}

/// Installs the tools that are missing, where possible. Returns those that are still missing.
pub(crate) fn set_up(workspace: &Workspace, tools: &[Tool]) -> Result<Vec<Tool>> {
    let missing = clear_missing(workspace, tools)?;
    let has_apt = is_root() && on_path("apt-get").is_some();
    let planned: Vec<(Tool, &str)> = missing.iter().filter_map(|tool| Some((*tool, tool.source(has_apt)?))).collect();
    if planned.is_empty() {
        return Ok(missing);
    }
    let mut debian: Vec<&str> = planned.iter().flat_map(|(tool, _)| tool.debian_packages()).copied().collect();
    debian.sort_unstable();
    debian.dedup();
    println!("installing what is missing:");
    if !debian.is_empty() {
        println!("  into the system, with apt-get: {}", debian.join(" "));
    }
    for (tool, source) in planned.iter().filter(|(tool, _)| !matches!(tool, Tool::System(_))) {
        println!("  into {}: {tool}, {source}", workspace.tools().display());
    }
    if !debian.is_empty()
        && let Err(error) = apt_get(&debian)
    {
        println!("  {error}");
    }
    for (tool, _) in &planned {
        if let Err(error) = tool.install(workspace) {
            println!("  {error}");
        }
    }
    missing_among(workspace, &missing)
}

/// Like [`set_up`], but fails if a tool is still missing.
pub(crate) fn require(workspace: &Workspace, tools: &[Tool]) -> Result<()> {
    let missing = set_up(workspace, tools)?;
    if missing.is_empty() { Ok(()) } else { Err(format!("this task needs:\n{}", list(&missing))) }
}

/// Returns a line for each tool that says how to get it.
pub(crate) fn list(tools: &[Tool]) -> String {
    Vec::from_iter(tools.iter().map(|tool| format!("  {tool}: {}", tool.advice()))).join("\n")
}

/// Returns the missing tools, and removes what is left of them.
fn clear_missing(workspace: &Workspace, tools: &[Tool]) -> Result<Vec<Tool>> {
    let missing = missing_among(workspace, tools)?;
    missing.iter().for_each(|tool| tool.remove_outdated(workspace));
    Ok(missing)
}

fn missing_among(workspace: &Workspace, tools: &[Tool]) -> Result<Vec<Tool>> {
    let mut missing = Vec::new();
    for tool in tools {
        if !missing.contains(tool) && !tool.is_installed(workspace)? {
            missing.push(*tool);
        }
    }
    Ok(missing)
}

fn is_root() -> bool {
    Command::new("id").arg("-u").output().is_ok_and(|output| output.stdout.trim_ascii() == b"0")
}

fn apt_get(packages: &[&str]) -> Result<()> {
    let run = |arguments: &[&str], packages: &[&str]| {
        let mut command = Command::new("apt-get");
        command.args(arguments).args(packages).env("DEBIAN_FRONTEND", "noninteractive");
        run_command(command)
    };
    run(&["update", "--quiet"], &[])?;
    run(&["install", "--yes", "--quiet", "--no-install-recommends"], packages)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_are_removed_only_when_their_lock_file_has_changed() {
        let target = tempfile::tempdir().unwrap();
        let workspace = Workspace { target: target.path().to_owned(), ..Workspace::find().unwrap() };
        let source = workspace.root.join(packages::NPM_SOURCE);
        let installed = workspace.tools().join("npm");
        std::fs::create_dir_all(installed.join("node_modules")).unwrap();
        std::fs::write(installed.join("node_modules/.package-lock.json"), "").unwrap();
        std::fs::copy(source.join("package-lock.json"), installed.join("package-lock.json")).unwrap();
        assert!(clear_missing(&workspace, &[Tool::NpmPackages]).unwrap().is_empty() && installed.exists());

        std::fs::write(installed.join("package-lock.json"), "{}").unwrap();
        assert_eq!(clear_missing(&workspace, &[Tool::NpmPackages]).unwrap().len(), 1);
        assert!(!installed.exists());
    }
}
