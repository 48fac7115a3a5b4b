//! The database that a store opened, and the check that its file was not removed or replaced since.
//!
//! On Unix, a removed file stays writable through open handles, so commits to it would be acknowledged and then lost.

use crate::connection::{Purpose, connect};
use crate::options::{Location, LockTimeouts};
use rusqlite::Connection;
use saga_store::StoreError;
use std::path::Path;

#[derive(Debug, Clone)]
pub(crate) struct Database {
    pub(crate) location: Location,
    pub(crate) timeouts: LockTimeouts,
    /// The file at the time the store opened it. `None` if the store has no file.
    opened: Option<FileId>,
}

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

impl Database {
    pub(crate) fn new(location: Location, timeouts: LockTimeouts) -> Database {
        Database { opened: location.path().and_then(file_id), location, timeouts }
    }

    /// Returns [`StoreError::Replaced`] if the path is missing or names another file. Costs one `stat`, without disk
    /// I/O.
    pub(crate) fn check_file(&self) -> Result<(), StoreError> {
        let Some((path, opened)) = self.location.path().zip(self.opened) else { return Ok(()) };
        let problem = match file_id(path) {
            Some(found) if found == opened => return Ok(()),
            Some(_) => "was replaced by another file",
            None => "was removed",
        };
        Err(StoreError::Replaced(format!("{} {problem}", path.display())))
    }

    /// Opens another connection for writing, unless the file was removed or replaced.
    pub(crate) fn connect_for_writing(&self) -> Result<Connection, StoreError> {
        self.check_file()?;
        connect(&self.location, Purpose::Write, &self.timeouts)
    }
}
