//! The write-ahead log of the file, which must not grow without end.
//!
//! SQLite copies the log into the database by itself, but begins it anew only at a moment in which nobody reads. Where readers overlap, that moment never
//! comes. Decides when the writer makes one: it stops for a short time, until those who read have finished; who begins to read meanwhile needs no log.
//! Knows no run.

use crate::options::{Patience, Place};
use rusqlite::Connection;
use std::fs::File;
use std::io::{Seek, SeekFrom};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Four times the size at which SQLite copies the log. A shorter one is left alone.
const LONG: u64 = 16 << 20;

/// The size at which people should know of it.
const TOO_LONG: u64 = 4 * LONG;

/// How long the writer stops at first, and at most. Leases are renewed by the same thread.
const WAITS: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(1));

/// How long one try waits for readers. SQLite waits for a place among them, which a new reader may take at once: only the next try sees that the old
/// one has finished.
const TRY: Duration = Duration::from_millis(20);

/// Of its time the writer spends no more than the tenth part on waiting for readers.
const REST: u32 = 10;

/// How often people are warned.
const REMIND: Duration = Duration::from_secs(60);

/// Keeps the log short.
pub(crate) struct Log {
    path: Option<PathBuf>,
    /// SQLite holds no locks on this file, so closing it releases none.
    file: Option<File>,
    /// How long the writer stops the next time, and when that is, after a try in vain.
    wait: Duration,
    again: Option<Instant>,
    /// How much of the log SQLite had copied then. Where a reader never ends, it copies no more.
    copied: Option<i64>,
    /// When people are warned again.
    remind: Option<Instant>,
}

impl Log {
    pub(crate) fn of(place: &Place) -> Log {
        metrics::describe_gauge!("saga_sqlite_log_bytes", "Size of SQLite's write-ahead log, in bytes.");
        Log { path: path(place), file: None, wait: WAITS.0, again: None, copied: None, remind: None }
    }

    /// Call it between two transactions of the writer.
    pub(crate) fn keep_short(&mut self, connection: &Connection, patience: &Patience) {
        let (size, now) = (self.size(), Instant::now());
        metrics::gauge!("saga_sqlite_log_bytes").set(size as f64);
        let is_due = |at: Option<Instant>| at.is_none_or(|at| now >= at);
        if size <= LONG || (is_due(self.again) && self.begins_anew(connection, patience)) {
            (self.wait, self.again, self.copied) = (WAITS.0, None, None);
            return;
        }
        if is_due(self.again) {
            self.again = Some(now + self.wait * (REST + 1));
            self.wait = (self.wait * 2).min(WAITS.1);
        }
        if let Some(warning) = warning_at(self.path.as_ref(), size).filter(|_| is_due(self.remind)) {
            tracing::warn!("{warning}");
            self.remind = Some(now + REMIND);
        }
    }

    /// Call it when the writer has closed its connection: SQLite may remove the log then, and make another.
    pub(crate) fn close(&mut self) {
        self.file = None;
    }

    /// By a seek, not from the metadata. Once somebody has read the times of a file, Linux stamps the next write anew, and its sync has to write the
    /// inode too.
    fn size(&mut self) -> u64 {
        if self.file.is_none() {
            self.file = self.path.as_ref().and_then(|path| File::open(path).ok());
        }
        self.file.as_mut().and_then(|file| file.seek(SeekFrom::End(0)).ok()).unwrap_or(0)
    }

    /// Whether the log begins anew.
    fn begins_anew(&mut self, connection: &Connection, patience: &Patience) -> bool {
        // Nobody is made to wait for a reader that was there the last time, and still is.
        let Ok((_, length, copied)) = checkpoint(connection, "PASSIVE") else { return false };
        if self.copied.replace(copied) == Some(copied) && copied < length {
            return false;
        }
        // The wait for a lock is the wait for readers here, and is set back: transactions wait longer.
        let mut done = connection.busy_timeout(TRY).map(|()| false);
        let end = Instant::now() + self.wait;
        while matches!(done, Ok(false)) && Instant::now() < end {
            done = checkpoint(connection, "TRUNCATE").map(|(held, ..)| held == 0);
        }
        if let Err(error) = connection.busy_timeout(patience.busy) {
            tracing::warn!(%error, "cannot set how long SQLite waits for a lock");
        }
        matches!(done, Ok(true))
    }
}

/// Copies the log into the database. Returns whether somebody was in the way, the length of the log, and how much of it is copied.
fn checkpoint(connection: &Connection, mode: &str) -> rusqlite::Result<(i64, i64, i64)> {
    let read = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?, row.get(2)?));
    connection.query_row(&format!("PRAGMA wal_checkpoint({mode})"), [], read)
}

fn path(place: &Place) -> Option<PathBuf> {
    let Place::File(path) = place else { return None };
    let mut path = path.clone().into_os_string();
    path.push("-wal");
    Some(path.into())
}

/// What people should know about the log, if it is too long. Any process that has the file open can say it.
pub(crate) fn warning(place: &Place) -> Option<String> {
    let mut log = Log::of(place);
    let size = log.size();
    warning_at(log.path.as_ref(), size)
}

fn warning_at(path: Option<&PathBuf>, size: u64) -> Option<String> {
    let path = path.filter(|_| size > TOO_LONG)?;
    Some(format!(
        "{} has {} MiB and keeps growing, because somebody reads the database in a transaction that does not end: find that program, and end it",
        path.display(),
        size >> 20
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_begins_anew_as_soon_as_it_exceeds_16_mib() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("sagas.db");
        let connection = Connection::open(&path).unwrap();
        // Without SQLite's own checkpoints the log grows as it does among readers that overlap.
        let setup = "PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; CREATE TABLE blobs (blob)";
        connection.execute_batch(setup).unwrap();
        let mut log = Log::of(&Place::File(path));
        let mebibytes: [u64; 7] = std::array::from_fn(|_| {
            connection.execute("INSERT INTO blobs VALUES (zeroblob(6 << 20))", []).unwrap();
            log.keep_short(&connection, &Patience { busy: TRY, bound: TRY });
            log.size() >> 20
        });
        assert_eq!(mebibytes, [6, 12, 0, 6, 12, 0, 6]);
    }
}
