//! Bounds the size of the write-ahead log.
//!
//! SQLite checkpoints the log by itself, but can reset it only when no reader uses it. With overlapping readers that
//! never happens. When the log is large, the writer therefore pauses briefly until the current readers have finished.
//! Readers that start during the pause do not need the log.

use crate::options::{Location, LockTimeouts, with_suffix};
use rusqlite::Connection;
use saga_store::metrics;
use std::fs::File;
use std::io::{Seek, SeekFrom};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The size above which the writer truncates the log: four times SQLite's automatic checkpoint threshold.
const TRUNCATE_ABOVE: u64 = 16 << 20;

/// The size above which operators get a warning.
const WARN_ABOVE: u64 = 4 * TRUNCATE_ABOVE;

/// The initial pause of the writer. It and [`MAX_PAUSE`] are short, because the same thread renews leases.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// The busy timeout of one checkpoint attempt. It is short because SQLite waits for a read lock, which readers share.
/// If a new reader takes that lock at once, only a new attempt notices that the old reader has finished.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(20);

/// The ratio of working time to pause time, after a pause that failed to truncate the log.
const WORK_PER_PAUSE: u32 = 10;

const WARNING_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) struct Wal {
    path: Option<PathBuf>,
    /// The open log file. Closing a file drops the process's POSIX locks on it, but SQLite holds none on the log.
    file: Option<File>,
    pause: Duration,
    /// The earliest time of the next pause, after a failed one.
    next_attempt: Option<Instant>,
    /// The number of checkpointed frames at the last attempt. It stops growing if a reader never finishes.
    copied: Option<i64>,
    next_warning: Option<Instant>,
}

impl Wal {
    pub(crate) fn new(location: &Location) -> Wal {
        metrics::describe_gauge!("saga_sqlite_log_bytes", "Size of SQLite's write-ahead log, in bytes.");
        let path = location.path().map(|path| with_suffix(path, "-wal"));
        Wal { path, file: None, pause: FIRST_PAUSE, next_attempt: None, copied: None, next_warning: None }
    }

    /// Truncates the log if it is too large. Call it between two transactions of the writer.
    pub(crate) fn truncate_if_large(&mut self, connection: &Connection, timeouts: &LockTimeouts) {
        let size = self.size();
        let now = Instant::now();
        metrics::gauge!("saga_sqlite_log_bytes").set(size as f64);
        let is_due = |at: Option<Instant>| at.is_none_or(|at| now >= at);
        if size <= TRUNCATE_ABOVE {
            self.reset_backoff();
            return;
        }
        if is_due(self.next_attempt) {
            if self.truncate(connection, timeouts) {
                self.reset_backoff();
                return;
            }
            // The pause has failed. Wait before the next one, which is twice as long, up to the maximum.
            self.next_attempt = Some(now + self.pause * (WORK_PER_PAUSE + 1));
            self.pause = (self.pause * 2).min(MAX_PAUSE);
        }
        if let Some(warning) = warning_at(self.path.as_ref(), size)
            && is_due(self.next_warning)
        {
            tracing::warn!("{warning}");
            self.next_warning = Some(now + WARNING_INTERVAL);
        }
    }

    fn reset_backoff(&mut self) {
        self.pause = FIRST_PAUSE;
        self.next_attempt = None;
        self.copied = None;
    }

    /// Closes the log file. Call it after the writer closes its connection, because SQLite may then recreate the log.
    pub(crate) fn close(&mut self) {
        self.file = None;
    }

    /// Returns the log's size. It seeks, because `stat` would slow down commits: once a file's timestamps have been
    /// read, Linux updates them on the next write, and `fsync` must then write the inode too.
    fn size(&mut self) -> u64 {
        if self.file.is_none() {
            self.file = self.path.as_ref().and_then(|path| File::open(path).ok());
        }
        self.file.as_mut().and_then(|file| file.seek(SeekFrom::End(0)).ok()).unwrap_or(0)
    }

    /// Returns whether the log was truncated.
    fn truncate(&mut self, connection: &Connection, timeouts: &LockTimeouts) -> bool {
        // Do not pause for a reader that blocked the last attempt and is still there.
        let Ok(Checkpoint { length, copied, .. }) = checkpoint(connection, "PASSIVE") else { return false };
        let previously_copied = self.copied.replace(copied);
        let is_stuck = previously_copied == Some(copied) && copied < length;
        if is_stuck {
            return false;
        }
        // The busy timeout also limits the wait for readers. Restore it afterwards: transactions need the longer one.
        let mut done = connection.busy_timeout(ATTEMPT_TIMEOUT).map(|()| false);
        let end = Instant::now() + self.pause;
        while matches!(done, Ok(false)) && Instant::now() < end {
            done = checkpoint(connection, "TRUNCATE").map(|result| !result.is_blocked);
        }
        if let Err(error) = connection.busy_timeout(timeouts.busy) {
            tracing::warn!(%error, "cannot restore SQLite's busy timeout");
        }
        matches!(done, Ok(true))
    }
}

/// The result of a checkpoint, which copies frames from the log to the database.
struct Checkpoint {
    /// Whether another connection kept it from finishing.
    is_blocked: bool,
    /// The number of frames in the log.
    length: i64,
    /// The number of those frames that are in the database.
    copied: i64,
}

fn checkpoint(connection: &Connection, mode: &str) -> rusqlite::Result<Checkpoint> {
    connection.query_row(&format!("PRAGMA wal_checkpoint({mode})"), [], |row| {
        Ok(Checkpoint { is_blocked: row.get(0)?, length: row.get(1)?, copied: row.get(2)? })
    })
}

/// Returns a warning if the log is too large. Any process that has the store open can check this.
pub(crate) fn warning(location: &Location) -> Option<String> {
    let mut log = Wal::new(location);
    let size = log.size();
    warning_at(log.path.as_ref(), size)
}

fn warning_at(path: Option<&PathBuf>, size: u64) -> Option<String> {
    if size <= WARN_ABOVE {
        return None;
    }
    let path = path?;
    Some(format!(
        "{} has {} MiB and keeps growing, because a read transaction stays open: find that program, and stop it",
        path.display(),
        size >> 20
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_is_truncated_once_it_exceeds_16_mib() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("sagas.db");
        let connection = Connection::open(&path).unwrap();
        // Without automatic checkpoints, the log grows as it does with overlapping readers.
        let setup = "PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; CREATE TABLE blobs (blob)";
        connection.execute_batch(setup).unwrap();
        let mut log = Wal::new(&Location::File(path));
        let mebibytes: [u64; 7] = std::array::from_fn(|_| {
            connection.execute("INSERT INTO blobs VALUES (zeroblob(6 << 20))", []).unwrap();
            log.truncate_if_large(&connection, &LockTimeouts { busy: ATTEMPT_TIMEOUT, total: ATTEMPT_TIMEOUT });
            log.size() >> 20
        });
        assert_eq!(mebibytes, [6, 12, 0, 6, 12, 0, 6]);
    }
}
