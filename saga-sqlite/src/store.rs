//! The public store type, and how it is opened.

use crate::backend::SqliteBackend;
use crate::connection::{Purpose, connect, with_path};
use crate::database::Database;
use crate::options::{Location, SqliteOptions, absolute_path};
use crate::readers::Readers;
use crate::takeover::Takeover;
use crate::transaction::{SqliteTransaction, StepConnections};
use crate::updates::SharedUpdates;
use crate::writer::Writer;
use crate::{file_system, schema, versions};
use saga_model::run::RunId;
use saga_store::backend::Kernel;
use saga_store::backend::backlog::Backlog;
use saga_store::outbox::MessageIds;
use saga_store::{Append, Refused, StoreError, StoreFuture, TransactionalStore, Written};
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// A store in one SQLite file. Clones share their connections. It must be used inside a tokio runtime.
///
/// Once a write has been submitted, it completes even if its future is dropped.
#[derive(Clone)]
pub struct SqliteStore {
    kernel: Kernel<SqliteBackend>,
    pub(crate) steps: StepConnections,
}

saga_store::impl_store!(SqliteStore, kernel);

impl fmt::Debug for SqliteStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SqliteStore").field("clock", &self.backend().clock).finish_non_exhaustive()
    }
}

impl SqliteStore {
    /// Opens the store in this file, and creates the file if it does not exist. Fails like [`SqliteOptions::open`].
    pub fn open(path: impl AsRef<Path>) -> Result<SqliteStore, StoreError> {
        SqliteOptions::file(path).open()
    }

    /// Opens a store in memory. All data is lost when the store is dropped. Fails like [`SqliteOptions::open`].
    pub fn open_in_memory() -> Result<SqliteStore, StoreError> {
        SqliteOptions::in_memory().open()
    }

    pub(crate) fn backend(&self) -> &SqliteBackend {
        self.kernel.backend()
    }
}

impl SqliteOptions {
    /// Opens the store. Creates the file if it does not exist, and upgrades an older schema.
    ///
    /// # Errors
    /// - [`StoreError::NotAStore`] if the file is damaged or is not a store.
    /// - [`StoreError::NewerSchema`] if a later version has migrated the file.
    /// - [`StoreError::OlderSchema`] if the file needs a migration, but [`SqliteOptions::existing`] is set.
    /// - [`StoreError::Unsafe`] if a fully synchronised write-ahead log does not work at this location, or with this
    ///   version of SQLite: see [`SqliteOptions::accept_wal_reset_bug`].
    /// - [`StoreError::Unavailable`] if the file cannot be opened.
    pub fn open(self) -> Result<SqliteStore, StoreError> {
        let SqliteOptions { mut location, timeouts, readers, existing, shared, accepts_wal_reset_bug, clock } = self;
        if clock.is_virtual() {
            let message = "a `VirtualClock` works only with a `MemoryStore`: SQLite's threads do not see the runtime's time. Use a `ManualClock`";
            return Err(StoreError::Unsafe(message.to_owned()));
        }
        if let Location::File(path) = &mut location {
            *path = absolute_path(path)?;
        }
        let mut location_warning = None;
        if let Some(path) = location.path() {
            if !accepts_wal_reset_bug {
                versions::check_wal_reset_bug().map_err(|error| with_path(&location, error))?;
            }
            // Check first, because opening an empty file writes a header to it.
            if existing && std::fs::metadata(path).is_ok_and(|file| file.len() == 0) {
                return Err(with_path(&location, schema::empty_file()));
            }
            location_warning = file_system::check_location(path).map_err(|error| with_path(&location, error))?;
            if let Some(warning) = &location_warning {
                tracing::warn!(path = %path.display(), "{warning}");
            }
        }
        let purpose = if existing {
            Purpose::Write
        } else if shared {
            Purpose::CreateShared
        } else {
            Purpose::Create
        };
        let mut connection = connect(&location, purpose, &timeouts)?;
        let database = Database::new(location.clone(), timeouts);
        let migrated = if existing {
            schema::ensure_newest(&connection)
        } else if matches!(location, Location::Memory) && !shared {
            schema::create_in_memory(&mut connection, &timeouts, clock.reading())
        } else {
            schema::migrate(&connection, &timeouts, clock.reading())
        };
        migrated.map_err(|error| with_path(&location, error))?;
        let writer = Writer::start(connection, database.clone())?;
        let readers = Readers::new(database.clone(), readers, &writer);
        let updates = Arc::new(SharedUpdates::new(&location));
        let takeover = Arc::new(Takeover::new(&location));
        let backend = SqliteBackend {
            location,
            location_warning,
            writer,
            readers,
            clock,
            jumps: Arc::default(),
            backlog: Backlog::new(),
            takeover,
            updates,
        };
        Ok(SqliteStore { kernel: Kernel::new(backend), steps: StepConnections::new(database) })
    }
}

impl TransactionalStore<SqliteTransaction> for SqliteStore {
    fn is(&self, other: &SqliteStore) -> bool {
        self.steps.is_same(&other.steps)
    }

    fn begin(&self, _: Duration) -> StoreFuture<'_, SqliteTransaction> {
        Box::pin(SqliteTransaction::begin(self.steps.clone(), self.backend().clock.clone()))
    }

    fn begin_for_a_step(&self, within: Duration) -> StoreFuture<'_, SqliteTransaction> {
        let started = self.begin(within);
        Box::pin(async move { started.await?.without_commit() })
    }

    fn set_run(&self, transaction: &mut SqliteTransaction, run: RunId) {
        transaction.run = Some(run);
    }

    fn set_message_ids(&self, transaction: &mut SqliteTransaction, ids: MessageIds) {
        transaction.message_ids = ids;
    }

    fn finish(&self, transaction: SqliteTransaction, append: Append) -> StoreFuture<'_, Result<Written, Refused>> {
        Box::pin(transaction.finish(append))
    }
}
