//! Detects that the database file was removed or replaced.
//!
//! On Unix such a file stays writable through open handles, so commits to it would be acknowledged and then lost.

use crate::options::Location;
use saga_store::StoreError;
use std::path::{Path, PathBuf};

/// The path and inode of the file when the store opened it. `None` if the store has no file.
#[derive(Debug, Clone)]
pub(crate) struct OpenedFile(Option<(PathBuf, FileId)>);

/// The device and inode number.
type FileId = (u64, u64);

#[cfg(unix)]
fn file_id(path: &Path) -> Option<FileId> {
    use std::os::unix::fs::MetadataExt;
    std::fs::metadata(path).ok().map(|found| (found.dev(), found.ino()))
}

/// On other platforms, an open file cannot be removed or replaced.
#[cfg(not(unix))]
fn file_id(_path: &Path) -> Option<FileId> {
    Some((0, 0))
}

impl OpenedFile {
    /// Records the file that was just opened.
    pub(crate) fn new(location: &Location) -> OpenedFile {
        match location {
            Location::File(path) => OpenedFile(file_id(path).map(|file_id| (path.clone(), file_id))),
            Location::Memory => OpenedFile(None),
        }
    }

    /// Returns [`StoreError::Replaced`] if the path is missing or names another file. Costs one `stat`, without disk
    /// I/O.
    pub(crate) fn check(&self) -> Result<(), StoreError> {
        let Some((path, opened)) = &self.0 else { return Ok(()) };
        let problem = match file_id(path) {
            Some(found) if found == *opened => return Ok(()),
            Some(_) => "was replaced by another file",
            None => "was removed",
        };
        Err(StoreError::Replaced(format!("{} {problem}", path.display())))
    }
}
