//! File I/O with the path in its error messages.

use crate::Result;
use std::fs;
use std::path::{Path, PathBuf};

/// Reads a text file.
pub(crate) fn read(file: &Path) -> Result<String> {
    fs::read_to_string(file).map_err(|error| format!("cannot read {}: {error}", file.display()))
}

/// Returns the files and folders in a folder, sorted.
pub(crate) fn entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let found = fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut found: Vec<PathBuf> = found.map_err(|error| format!("cannot read {}: {error}", folder.display()))?;
    found.sort();
    Ok(found)
}

/// Writes a text file. Its folder must exist.
pub(crate) fn write(file: &Path, text: &str) -> Result<()> {
    fs::write(file, text).map_err(|error| format!("cannot write {}: {error}", file.display()))
}

/// Writes a file, and creates its folder if necessary.
pub(crate) fn create(file: &Path, contents: impl AsRef<[u8]>) -> Result<()> {
    let created = fs::create_dir_all(file.parent().unwrap_or(file)).and_then(|()| fs::write(file, contents));
    created.map_err(|error| format!("cannot write {}: {error}", file.display()))
}

/// Copies a file, and creates the folder of the copy if necessary.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<()> {
    create(to, fs::read(from).map_err(|error| format!("cannot read {}: {error}", from.display()))?)
}

/// Removes a folder with its contents, if it exists.
pub(crate) fn remove_folder(folder: &Path) -> Result<()> {
    if !folder.exists() {
        return Ok(());
    }
    fs::remove_dir_all(folder).map_err(|error| format!("cannot remove {}: {error}", folder.display()))
}

/// Returns all files under a folder, sorted, without build output, `.git` and symbolic links.
pub(crate) fn files_below(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for path in entries(folder)? {
        // In a worktree `.git` is a file.
        if path.ends_with("target") || path.ends_with(".git") || path.is_symlink() {
            continue;
        }
        if path.is_dir() {
            found.extend(files_below(&path)?);
        } else {
            found.push(path);
        }
    }
    Ok(found)
}
