//! The pool of read-only connections.

use crate::connection::{Purpose, connect};
use crate::fault::Fault;
use crate::opened_file::OpenedFile;
use crate::options::{Location, LockTimeouts};
use crate::writer::{Priority, Writer};
use rusqlite::Connection;
use saga_store::StoreError;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Semaphore;

/// The connections that serve reads.
#[derive(Clone)]
pub(crate) enum Readers {
    Pool(Arc<Pool>),
    /// An in-memory database has only one connection, so reads go through the writer.
    Writer(Writer),
}

pub(crate) struct Pool {
    location: Location,
    opened_file: OpenedFile,
    timeouts: LockTimeouts,
    idle: Mutex<Vec<Connection>>,
    permits: Arc<Semaphore>,
}

impl Readers {
    pub(crate) fn new(
        location: Location,
        opened_file: OpenedFile,
        timeouts: LockTimeouts,
        size: usize,
        writer: &Writer,
    ) -> Readers {
        match location {
            Location::Memory => Readers::Writer(writer.clone()),
            Location::File(_) => {
                let permits = Arc::new(Semaphore::new(size));
                Readers::Pool(Arc::new(Pool { location, opened_file, timeouts, idle: Mutex::default(), permits }))
            }
        }
    }

    pub(crate) async fn read<T: Send + 'static>(
        &self,
        work: impl Fn(&Connection) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, StoreError> {
        let pool = match self {
            Readers::Writer(writer) => {
                return writer.perform(Priority::Normal, move |connection, _| work(connection)).await;
            }
            Readers::Pool(pool) => Arc::clone(pool),
        };
        let interrupted =
            |error: &dyn std::fmt::Display| StoreError::Unavailable(format!("the read was interrupted: {error}"));
        let permit = Arc::clone(&pool.permits).acquire_owned().await.map_err(|error| interrupted(&error))?;
        let task = move || {
            let result = pool.read_snapshot(work);
            drop(permit);
            result
        };
        tokio::task::spawn_blocking(task).await.map_err(|error| interrupted(&error))?
    }
}

impl Pool {
    fn read_snapshot<T>(&self, work: impl FnOnce(&Connection) -> Result<T, Fault>) -> Result<T, StoreError> {
        // A removed or replaced file can still be read, but its data is stale.
        self.opened_file.check()?;
        let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
        let connection = match idle {
            Some(connection) => connection,
            None => connect(&self.location, Purpose::Read, &self.timeouts)?,
        };
        // One transaction, so that all statements see the same snapshot.
        let result = connection
            .prepare_cached("BEGIN")
            .and_then(|mut begin| begin.execute([]))
            .map_err(Fault::Sql)
            .and_then(|_| work(&connection))
            .and_then(|value| {
                connection.prepare_cached("COMMIT")?.execute([])?;
                Ok(value)
            });
        // Discard the connection after an error.
        if result.is_ok() {
            self.idle.lock().unwrap_or_else(PoisonError::into_inner).push(connection);
        }
        result.map_err(Fault::into_store_error)
    }
}
