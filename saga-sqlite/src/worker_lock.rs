//! The lock file of a worker, `<file>-worker-<uuid>`, which proves that the worker's process has ended.
//!
//! The worker locks the file, and then writes the file's own identity into it. The operating system releases the lock
//! when the process ends. An unlocked file that contains its own identity is therefore the proof. Nothing else is: a
//! missing file may have been deleted under a live worker, and a copy was never locked.

use crate::options::with_suffix;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use uuid::Uuid;

const INFIX: &str = "-worker-";

/// Longer than any identity.
const MAX_CONTENT: u64 = 64 * 1_024;

/// Returns the UUID at the end of a generated worker ID. Other IDs get no lock, because another process may reuse them.
pub(crate) fn uuid_of(worker: &str) -> Option<Uuid> {
    worker.rsplit_once('/')?.1.parse().ok()
}

pub(crate) fn path_of(database: &Path, worker: Uuid) -> PathBuf {
    with_suffix(database, &format!("{INFIX}{worker}"))
}

/// Returns the workers that have a lock file.
pub(crate) fn list(database: &Path) -> Vec<Uuid> {
    let entries = database.parent().and_then(|folder| fs::read_dir(folder).ok()).into_iter().flatten().flatten();
    let worker = |entry: fs::DirEntry| {
        let worker = entry.file_name().to_string_lossy().rsplit_once(INFIX)?.1.parse().ok()?;
        let is_of_this_database = entry.path() == path_of(database, worker);
        if is_of_this_database { Some(worker) } else { None }
    };
    entries.filter_map(worker).collect()
}

/// A held lock. Dropping it removes the file, and never leaves a proof of death.
#[derive(Debug)]
pub(crate) struct WorkerLock {
    pub(crate) worker: Uuid,
    path: PathBuf,
    /// `None` only during the drop.
    file: Option<File>,
}

impl WorkerLock {
    pub(crate) fn acquire(database: &Path, worker: Uuid) -> io::Result<WorkerLock> {
        let path = path_of(database, worker);
        let mut options = OpenOptions::new();
        // Omit `FILE_SHARE_DELETE`, so that the file cannot be removed or renamed while it is open.
        #[cfg(windows)]
        std::os::windows::fs::OpenOptionsExt::share_mode(&mut options, 0x1 | 0x2);
        let file = options.write(true).create_new(true).open(&path)?;
        let locked = lock(&file, &path, database);
        let lock = WorkerLock { worker, path, file: Some(file) };
        locked.map(|()| lock)
    }
}

fn lock(mut file: &File, path: &Path, database: &Path) -> io::Result<()> {
    file.try_lock()?;
    // Some file systems accept locks and ignore them, or release a lock when any of the process's handles is closed.
    if !matches!(File::open(path)?.try_lock_shared(), Err(TryLockError::WouldBlock)) {
        return Err(io::Error::other("the file system does not enforce locks"));
    }
    // Every user of the database must be able to read the file. If this fails, they wait for the lease.
    drop(fs::metadata(database).and_then(|database| file.set_permissions(database.permissions())));
    file.write_all(identity(file, path)?.as_bytes())
}

impl Drop for WorkerLock {
    fn drop(&mut self) {
        // Erase the identity before unlocking, and through the handle, because the file may have been moved or linked.
        match self.file.take() {
            Some(file) if file.set_len(0).is_err() => std::mem::forget(file),
            file => drop(file),
        }
        drop(fs::remove_file(&self.path));
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The process that locked the file has ended.
    Dead,
    /// The file is not locked, but proves nothing.
    Invalid,
    /// The file is locked, missing or unreadable.
    MayBeAlive,
}

pub(crate) fn probe(path: &Path) -> Verdict {
    let read = || {
        // Opening a named pipe would block.
        fs::symlink_metadata(path).ok().filter(fs::Metadata::is_file)?;
        let file = File::open(path).ok()?;
        let mut content = Vec::new();
        // Shared, so that two probes do not mistake each other for the worker.
        file.try_lock_shared().ok()?;
        (&file).take(MAX_CONTENT).read_to_end(&mut content).ok()?;
        Some(if content == identity(&file, path).ok()?.as_bytes() { Verdict::Dead } else { Verdict::Invalid })
    };
    read().unwrap_or(Verdict::MayBeAlive)
}

/// Describes an open file in a way that no copy matches. An inode number is not reused while the worker has it open.
#[cfg(unix)]
fn identity(file: &File, path: &Path) -> io::Result<String> {
    use std::os::unix::fs::MetadataExt;
    // A lock is known only to one kernel, but virtual machines can share a folder. Only Linux has this file.
    let kernel = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let name = path.file_name().unwrap_or_default().display();
    let found = file.metadata()?;
    Ok(format!("{name}\n{} {}\n{kernel}", found.dev(), found.ino()))
}

/// The path is enough, because the worker's file cannot be replaced while it is open.
#[cfg(windows)]
fn identity(_: &File, path: &Path) -> io::Result<String> {
    Ok(format!("{}\n", path.display()))
}

#[cfg(not(any(unix, windows)))]
fn identity(_: &File, _: &Path) -> io::Result<String> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_released_lock_is_no_proof_even_if_its_file_was_moved() {
        let folder = tempfile::tempdir().unwrap();
        let (database, away) = (folder.path().join("sagas.db"), folder.path().join("away"));
        let lock = WorkerLock::acquire(&database, Uuid::now_v7()).unwrap();
        let path = lock.path.clone();
        assert_eq!(probe(&path), Verdict::MayBeAlive);
        fs::rename(&path, &away).unwrap();
        drop(lock);
        fs::rename(&away, &path).unwrap();
        assert_eq!(probe(&path), Verdict::Invalid);
    }

    #[test]
    fn lists_only_the_lock_files_of_this_database() {
        let folder = tempfile::tempdir().unwrap();
        let (database, worker) = (folder.path().join("a-worker-b.db"), Uuid::now_v7());
        let _lock = WorkerLock::acquire(&database, worker).unwrap();
        let _other = WorkerLock::acquire(&folder.path().join("other.db"), Uuid::now_v7()).unwrap();
        fs::write(with_suffix(&database, "-worker-notes"), "").unwrap();
        assert_eq!(list(&database), [worker]);
    }
}
