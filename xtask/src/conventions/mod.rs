//! Tests for the conventions of this repository that no compiler checks.

mod compiled;
mod cycles;
mod files;
mod former_names;
mod paths;
mod portable;

use std::path::{Path, PathBuf};

/// Returns all files under a folder, sorted, without build output and `.git`.
fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut pending = vec![folder.to_owned()];
    while let Some(folder) = pending.pop() {
        for entry in std::fs::read_dir(&folder).unwrap().map(Result::unwrap) {
            let path = entry.path();
            let kind = entry.file_type().unwrap();
            let name = entry.file_name();
            // In a worktree `.git` is a file.
            if name == "target" || name == ".git" || path.ends_with("book/book") {
                continue;
            }
            if kind.is_dir() {
                pending.push(path);
            } else if kind.is_file() {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}
