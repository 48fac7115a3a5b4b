//! The folder of a release, and its commit if the clone has it.

use super::FOLDER;
use crate::Result;
use crate::command::command_line;
use crate::files::{entries, read, write};
use crate::workspace::Workspace;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A release that later code must stay compatible with.
pub(super) struct Release {
    /// The abbreviated commit, which is also the name of the folder.
    pub(super) name: String,
    pub(super) folder: PathBuf,
    /// The folder for what the check derives from the commit.
    pub(super) scratch: PathBuf,
    root: PathBuf,
}

impl Release {
    /// Returns all releases. The folders of unreleased commits are skipped: they have no item lists.
    pub(super) fn all(workspace: &Workspace) -> Result<Vec<Release>> {
        let mut folders = entries(&workspace.root.join(FOLDER))?;
        folders.retain(|path| path.join("public").is_dir());
        let release = |folder: PathBuf| {
            let name = folder.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let scratch = workspace.target.join("compat").join(&name);
            Release { name, folder, scratch, root: workspace.root.clone() }
        };
        if folders.is_empty() {
            return Err(format!("{FOLDER} has no release"));
        }
        Ok(folders.into_iter().map(release).collect())
    }

    /// Returns whether the repository has the commit. A shallow clone does not.
    pub(super) fn has_commit(&self) -> bool {
        self.git(&["cat-file", "-e", &format!("{}^{{commit}}", self.name)]).is_ok()
    }

    /// Runs git in the root of the workspace, and returns its output.
    pub(super) fn git(&self, arguments: &[&str]) -> Result<String> {
        let mut git = Command::new("git");
        git.args(arguments).current_dir(&self.root);
        let output = git.output().map_err(|error| format!("cannot start git: {error}"))?;
        if !output.status.success() {
            return Err(format!("`{}` failed: {}", command_line(&git), String::from_utf8_lossy(&output.stderr)));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Reads a list that was derived from the commit. If the commit is at hand, the list must be what `derive` returns,
    /// so that nobody can edit it to pass the check.
    pub(super) fn recorded_list(&self, path: &str, derive: impl FnOnce() -> Result<String>) -> Result<String> {
        let name = &self.name;
        let file = self.folder.join(path);
        if !self.has_commit() {
            println!("  this clone lacks the commit {name}, so {FOLDER}/{name}/{path} is taken on trust");
            return read(&file);
        }
        let cannot_create = |error| format!("cannot create {}: {error}", self.scratch.display());
        std::fs::create_dir_all(&self.scratch).map_err(cannot_create)?;
        let derived = derive()?;
        if read(&file).is_ok_and(|recorded| recorded == derived) {
            return Ok(derived);
        }
        let copy = self.scratch.join(Path::new(path).file_name().unwrap_or_default());
        write(&copy, &derived)?;
        Err(format!("{FOLDER}/{name}/{path} does not match the commit {name}, which gives {}", copy.display()))
    }
}
