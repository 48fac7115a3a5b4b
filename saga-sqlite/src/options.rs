//! Options for opening a store, and their defaults.

use saga_store::{Clock, StoreError, SystemClock};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The options of a [`SqliteStore`](crate::SqliteStore).
#[derive(Debug, Clone)]
pub struct SqliteOptions {
    pub(crate) location: Location,
    pub(crate) timeouts: LockTimeouts,
    pub(crate) readers: usize,
    pub(crate) existing: bool,
    pub(crate) shared: bool,
    pub(crate) accepts_wal_reset_bug: bool,
    pub(crate) clock: Arc<dyn Clock>,
}

#[derive(Debug, Clone)]
pub(crate) enum Location {
    File(PathBuf),
    Memory,
}

impl Location {
    pub(crate) fn path(&self) -> Option<&Path> {
        match self {
            Location::File(path) => Some(path),
            Location::Memory => None,
        }
    }
}

/// Makes the path absolute, because the working directory may change before later connections are opened.
pub(crate) fn absolute_path(path: &Path) -> Result<PathBuf, StoreError> {
    let cannot_open = |error| StoreError::Unavailable(format!("cannot open {}: {error}", path.display()));
    // These names are special in SQLite's own API, so a file with such a name is almost certainly a mistake.
    let problem = match &*path.to_string_lossy() {
        "" => "the path is empty: name a file",
        ":memory:" => "this is not a file: for an in-memory store, use `open_in_memory`",
        name if name.starts_with("file:") => "expected the path of a file, not a URI",
        _ => return std::path::absolute(path).map_err(cannot_open),
    };
    Err(StoreError::NotAStore(format!("\"{}\": {problem}", path.display())))
}

/// Returns the path of a file next to a database, such as its write-ahead log.
pub(crate) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

/// Limits on waiting for a lock that another connection holds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LockTimeouts {
    /// SQLite's busy timeout, which applies to one attempt.
    pub(crate) busy: Duration,
    /// The limit for all attempts together.
    pub(crate) total: Duration,
}

/// SQLite stores its busy timeout as a 32-bit number of milliseconds.
const MAX_BUSY_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Each reader is a connection with its own page cache.
const MAX_READERS: usize = 256;

impl SqliteOptions {
    /// Uses this file. [`SqliteOptions::open`] creates it if it does not exist.
    pub fn file(path: impl AsRef<Path>) -> SqliteOptions {
        SqliteOptions::new(Location::File(path.as_ref().to_owned()))
    }

    /// Uses memory instead of a file. All data is lost when the store is dropped.
    pub fn in_memory() -> SqliteOptions {
        SqliteOptions::new(Location::Memory)
    }

    fn new(location: Location) -> SqliteOptions {
        SqliteOptions {
            location,
            timeouts: LockTimeouts { busy: Duration::from_secs(5), total: Duration::from_secs(60) },
            readers: 4,
            existing: false,
            shared: false,
            accepts_wal_reset_bug: false,
            clock: Arc::new(SystemClock),
        }
    }

    /// Sets how long SQLite waits for a lock before the store tries again. The default is 5 seconds, the maximum an
    /// hour.
    #[must_use]
    pub fn busy_timeout(mut self, busy: Duration) -> SqliteOptions {
        self.timeouts.busy = busy.min(MAX_BUSY_TIMEOUT);
        self
    }

    /// Sets the total time that the store waits for a lock before it returns [`StoreError::Unavailable`]. The default
    /// is a minute.
    #[must_use]
    pub fn patience(mut self, total: Duration) -> SqliteOptions {
        self.timeouts.total = total;
        self
    }

    /// Sets how many connections can read at the same time, from 1 to 256. The default is 4.
    #[must_use]
    pub fn readers(mut self, readers: usize) -> SqliteOptions {
        self.readers = readers.clamp(1, MAX_READERS);
        self
    }

    /// Opens only an existing store, and does not change its schema: a missing file or an older schema is an error. Use
    /// this in tools that inspect the store of running workers.
    #[must_use]
    pub fn existing(mut self) -> SqliteOptions {
        self.existing = true;
        self
    }

    /// Adds the store to your application's own database. Without this, opening fails if the file has other tables but
    /// no store.
    ///
    /// The store's table names start with `saga_`. It enables the write-ahead log, and leaves `user_version` and
    /// `application_id` unchanged.
    #[must_use]
    pub fn beside_other_tables(mut self) -> SqliteOptions {
        self.shared = true;
        self
    }

    /// Opens a file even if rusqlite bundles a version of SQLite before 3.51.3, as it does beside sqlx 0.8.
    ///
    /// These versions have the [WAL-reset bug](https://sqlite.org/wal.html#walresetbug), a rare race between two
    /// connections that can lose commits and corrupt the file. A run could then repeat or forget an effect without a
    /// review. Prefer rusqlite 0.39 or later, or another store.
    #[must_use]
    pub fn accept_wal_reset_bug(mut self) -> SqliteOptions {
        self.accepts_wal_reset_bug = true;
        self
    }

    /// Replaces the system clock, for tests.
    #[must_use]
    pub fn clock(mut self, clock: impl Clock) -> SqliteOptions {
        self.clock = Arc::new(clock);
        self
    }
}
