//! The public store type, and how it is opened.

use crate::backend::SqliteBackend;
use crate::connection::{Purpose, connect, named};
use crate::options::{Place, SqliteOptions};
use crate::readers::Readers;
use crate::transaction::{SqliteTransaction, Steps};
use crate::updates::SharedUpdates;
use crate::watch::Watch;
use crate::writer::Writer;
use crate::{disk, schema};
use saga_store::backend::Kernel;
use saga_store::{Append, Refused, StoreError, StoreFuture, TransactionalStore, Written};
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// A store in one SQLite file. Clones use the same connections. Use it within a tokio runtime.
///
/// Once a write has begun, the store carries it out, even if you drop its future before the answer.
#[derive(Clone)]
pub struct SqliteStore {
    kernel: Kernel<SqliteBackend>,
    pub(crate) steps: Steps,
}

saga_store::impl_store!(SqliteStore, kernel);

impl fmt::Debug for SqliteStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SqliteStore").field("clock", &self.backend().clock).finish_non_exhaustive()
    }
}

impl SqliteStore {
    /// Opens the store in this file, and creates the file if it does not exist.
    ///
    /// # Errors
    /// See [`SqliteOptions::open`].
    pub fn open(path: impl AsRef<Path>) -> Result<SqliteStore, StoreError> {
        SqliteOptions::file(path).open()
    }

    /// Opens a store in memory. All data is lost when the store is dropped.
    ///
    /// # Errors
    /// See [`SqliteOptions::open`].
    pub fn open_in_memory() -> Result<SqliteStore, StoreError> {
        SqliteOptions::in_memory().open()
    }

    fn with(options: SqliteOptions) -> Result<SqliteStore, StoreError> {
        let SqliteOptions { place, patience, readers, existing, shared, clock } = options;
        if clock.is_virtual() {
            let words = "a `VirtualClock` works only with a `MemoryStore`: the threads of SQLite do not see the time of the runtime. Use a `ManualClock`";
            return Err(StoreError::Unsafe(words.to_owned()));
        }
        let place = place.absolute()?;
        // To open it would already write its header.
        if let (true, Place::File(path)) = (existing, &place)
            && std::fs::metadata(path).is_ok_and(|file| file.len() == 0)
        {
            return Err(named(&place, StoreError::NotAStore("the file is empty: create the store first".to_owned())));
        }
        if let Place::File(path) = &place {
            disk::is_local(path).map_err(|error| named(&place, error))?;
        }
        let make = if shared { Purpose::Share } else { Purpose::Make };
        let mut connection = connect(&place, if existing { Purpose::Write } else { make }, &patience)?;
        let watch = Watch::over(&place);
        let newest = if existing {
            schema::is_newest(&connection)
        } else if matches!(place, Place::Memory) && !shared {
            schema::create_in_memory(&mut connection, &patience, clock.reading())
        } else {
            schema::migrate(&connection, &patience, clock.reading())
        };
        newest.map_err(|error| named(&place, error))?;
        let writer = Writer::start(connection, place.clone(), watch.clone(), patience)?;
        let steps = Steps::at(place.clone(), watch.clone(), patience);
        let updates = Arc::new(SharedUpdates::at(&place));
        let readers = Readers::new(place.clone(), watch, patience, readers, &writer);
        let backend = SqliteBackend { place, writer, readers, clock, pace: Arc::default(), updates };
        Ok(SqliteStore { kernel: Kernel::new(backend), steps })
    }

    pub(crate) fn backend(&self) -> &SqliteBackend {
        self.kernel.backend()
    }
}

impl SqliteOptions {
    /// Opens the store. Creates the file if it does not exist, and upgrades an older schema.
    ///
    /// # Errors
    /// [`StoreError::NotAStore`], [`StoreError::NewerSchema`], [`StoreError::OlderSchema`] after [`SqliteOptions::existing`],
    /// [`StoreError::Unsafe`] if a write-ahead log with full synchronisation does not work there, [`StoreError::Unavailable`] if the file
    /// cannot be opened.
    pub fn open(self) -> Result<SqliteStore, StoreError> {
        SqliteStore::with(self)
    }
}

impl TransactionalStore<SqliteTransaction> for SqliteStore {
    fn is(&self, other: &SqliteStore) -> bool {
        self.steps.are(&other.steps)
    }

    fn begin(&self, _: Duration) -> StoreFuture<'_, SqliteTransaction> {
        Box::pin(SqliteTransaction::begin(self.steps.clone(), self.backend().clock.clone()))
    }

    fn begin_for_a_step(&self, within: Duration) -> StoreFuture<'_, SqliteTransaction> {
        let begun = self.begin(within);
        Box::pin(async move { begun.await?.for_a_step() })
    }

    fn finish(&self, transaction: SqliteTransaction, append: Append) -> StoreFuture<'_, Result<Written, Refused>> {
        Box::pin(transaction.finish(append))
    }
}
