//! How a store is opened. Decides the defaults; opens nothing itself.

use saga_store::{Clock, StoreError, SystemClock};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The options of a [`SqliteStore`](crate::SqliteStore).
#[derive(Debug, Clone)]
pub struct SqliteOptions {
    pub(crate) place: Place,
    pub(crate) patience: Patience,
    pub(crate) readers: usize,
    pub(crate) existing: bool,
    pub(crate) shared: bool,
    pub(crate) clock: Arc<dyn Clock>,
}

/// Where the database is.
#[derive(Debug, Clone)]
pub(crate) enum Place {
    File(PathBuf),
    Memory,
}

impl Place {
    /// The same place, wherever the process goes: later connections are opened by its name.
    pub(crate) fn absolute(self) -> Result<Place, StoreError> {
        let Place::File(path) = self else { return Ok(self) };
        // Elsewhere these names mean something. A file of that name would surprise whoever meant it.
        let instead = match path.to_string_lossy() {
            name if name.is_empty() => Some("the path is empty: name a file"),
            name if name == ":memory:" => Some("this is not a file: for a store in memory, use `open_in_memory`"),
            name if name.starts_with("file:") => Some("this is a URI: give the path of a file"),
            _ => None,
        };
        if let Some(instead) = instead {
            return Err(StoreError::NotAStore(format!("\"{}\": {instead}", path.display())));
        }
        let named = |error| StoreError::Unavailable(format!("cannot open {}: {error}", path.display()));
        std::path::absolute(&path).map(Place::File).map_err(named)
    }
}

/// How long a lock that somebody else holds is waited for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Patience {
    /// In one attempt, inside SQLite.
    pub(crate) busy: Duration,
    /// In all attempts together.
    pub(crate) bound: Duration,
}

/// SQLite counts the wait in a small integer of milliseconds.
const LONGEST_BUSY: Duration = Duration::from_secs(3_600);

/// Each reader is a connection with a cache of its own.
const MOST_READERS: usize = 256;

impl SqliteOptions {
    /// Uses this file. [`SqliteOptions::open`] creates it if it does not exist.
    pub fn file(path: impl AsRef<Path>) -> SqliteOptions {
        SqliteOptions::at(Place::File(path.as_ref().to_owned()))
    }

    /// Uses memory instead of a file. All data is lost when the store is dropped.
    pub fn in_memory() -> SqliteOptions {
        SqliteOptions::at(Place::Memory)
    }

    fn at(place: Place) -> SqliteOptions {
        SqliteOptions {
            place,
            patience: Patience { busy: Duration::from_secs(5), bound: Duration::from_secs(60) },
            readers: 4,
            existing: false,
            shared: false,
            clock: Arc::new(SystemClock),
        }
    }

    /// Sets how long SQLite waits for a lock before the store tries again. The default is 5 seconds, the maximum an hour.
    #[must_use]
    pub fn busy_timeout(mut self, busy: Duration) -> SqliteOptions {
        self.patience.busy = busy.min(LONGEST_BUSY);
        self
    }

    /// Sets how long the store waits for a lock in all, before it answers with [`StoreError::Unavailable`]. The default is a minute.
    #[must_use]
    pub fn patience(mut self, bound: Duration) -> SqliteOptions {
        self.patience.bound = bound;
        self
    }

    /// Sets how many connections can read at the same time, from 1 to 256. The default is 4.
    #[must_use]
    pub fn readers(mut self, readers: usize) -> SqliteOptions {
        self.readers = readers.clamp(1, MOST_READERS);
        self
    }

    /// Opens only an existing store, and does not change its schema: a missing file or an older schema is an error. Use this in tools that look
    /// into the store of running workers.
    #[must_use]
    pub fn existing(mut self) -> SqliteOptions {
        self.existing = true;
        self
    }

    /// Adds the store to your application's own database. Without this, the store refuses a file with other tables and no store in it.
    ///
    /// The names of the store's tables begin with `saga_`. It turns the write-ahead log on, and leaves `user_version` and `application_id` to you.
    #[must_use]
    pub fn beside_other_tables(mut self) -> SqliteOptions {
        self.shared = true;
        self
    }

    /// Replaces the system's clock, for tests.
    #[must_use]
    pub fn clock(mut self, clock: impl Clock) -> SqliteOptions {
        self.clock = Arc::new(clock);
        self
    }
}
