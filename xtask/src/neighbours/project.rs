//! A generated project that depends on the library, and the dependency lines that the book gives for it.

use crate::workspace::Workspace;
use crate::{Result, files};
use std::path::PathBuf;
use std::process::Command;

/// A project in the target folder.
pub(super) struct Project<'w> {
    workspace: &'w Workspace,
    pub(super) folder: PathBuf,
}

impl<'w> Project<'w> {
    /// Creates a project without a lock file. Its program is `tests/application`.
    pub(super) fn new(workspace: &'w Workspace, dependencies: &[&str]) -> Result<Project<'w>> {
        let folder = workspace.target.join("neighbours/project");
        drop(std::fs::remove_dir_all(&folder));
        std::fs::create_dir_all(&folder).map_err(|error| format!("cannot create {}: {error}", folder.display()))?;
        let project = Project { workspace, folder };
        project.set_dependencies(dependencies)?;
        Ok(project)
    }

    /// Rewrites the manifest, and keeps the lock file.
    pub(super) fn set_dependencies(&self, dependencies: &[&str]) -> Result<()> {
        let main = self.workspace.root.join("tests/application/main.rs");
        let manifest = format!(
            "[workspace]\n[package]\nname = \"application\"\nedition = \"2024\"\n\
             [[bin]]\nname = \"application\"\npath = {main:?}\n[features]\nring = []\n[dependencies]\n{}\n",
            dependencies.join("\n")
        );
        files::write(&self.folder.join("Cargo.toml"), &manifest)
    }

    /// Returns a cargo command for this project. All projects share a target folder.
    pub(super) fn cargo(&self, subcommand: &str) -> Command {
        let mut cargo = self.workspace.cargo(&[subcommand, "--manifest-path"]);
        cargo.arg(self.folder.join("Cargo.toml"));
        cargo.env("CARGO_TARGET_DIR", self.workspace.target.join("neighbours/target"));
        cargo
    }

    /// Runs cargo, and returns what it prints. An error has the manifest's dependencies and cargo's message.
    pub(super) fn output(&self, subcommand: &str, arguments: &[&str]) -> Result<String> {
        let output = self.cargo(subcommand).args(arguments).output();
        let output = output.map_err(|error| format!("cannot start cargo: {error}"))?;
        if !output.status.success() {
            return Err(self.error(&String::from_utf8_lossy(&output.stderr)));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Returns an error message that names the project's dependencies.
    pub(super) fn error(&self, problem: &str) -> String {
        let manifest = files::read(&self.folder.join("Cargo.toml")).unwrap_or_default();
        let dependencies = manifest.split_once("[dependencies]").unwrap_or_default().1;
        format!("with these dependencies:{dependencies}{problem}")
    }
}

/// Returns a dependency on the crate in this folder of the checkout. `settings` are further keys, or empty.
pub(super) fn local(workspace: &Workspace, name: &str, folder: &str, settings: &str) -> String {
    let separator = if settings.is_empty() { "" } else { ", " };
    format!("{name} = {{ path = {:?}{separator}{settings} }}", workspace.root.join(folder))
}

/// Returns a dependency on the library with these further keys.
pub(super) fn library(workspace: &Workspace, settings: &str) -> String {
    local(workspace, "typed-sagas", "typed-sagas", settings)
}

/// Returns the dependency lines in the book's installation page that contain `text`, with the checkout as their source.
pub(super) fn from_book(workspace: &Workspace, text: &str) -> Result<Vec<String>> {
    const PAGE: &str = "book/src/start/installation.md";
    const SOURCE: &str = "git = \"ADDRESS\", rev = \"COMMIT\"";
    let path = format!("path = {:?}", workspace.root.join("typed-sagas"));
    let page = files::read(&workspace.root.join(PAGE))?;
    let lines = page.lines().filter(|line| line.contains(" = {") && line.contains(text));
    let lines = Vec::from_iter(lines.map(|line| line.replace(SOURCE, &path)));
    if lines.is_empty() { Err(format!("{PAGE} has no dependency line with `{text}`")) } else { Ok(lines) }
}
