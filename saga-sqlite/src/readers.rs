//! The pool of read-only connections.

use crate::connection::{Purpose, connect};
use crate::database::Database;
use crate::fault::Fault;
use crate::writer::{Priority, Writer};
use rusqlite::Connection;
use saga_store::StoreError;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Semaphore;

#[derive(Clone)]
pub(crate) enum Readers {
    Pool(Arc<Pool>),
    /// An in-memory database has only one connection, so reads go through the writer.
    Writer(Writer),
}

pub(crate) struct Pool {
    database: Database,
    idle: Mutex<Vec<Connection>>,
    permits: Arc<Semaphore>,
}

impl Readers {
    pub(crate) fn new(database: Database, size: usize, writer: &Writer) -> Readers {
        if database.location.path().is_none() {
            return Readers::Writer(writer.clone());
        }
        Readers::Pool(Arc::new(Pool { database, idle: Mutex::default(), permits: Arc::new(Semaphore::new(size)) }))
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
            let result = pool.read_snapshot(work).map_err(Fault::into_store_error);
            drop(permit);
            result
        };
        tokio::task::spawn_blocking(task).await.map_err(|error| interrupted(&error))?
    }
}

impl Pool {
    fn read_snapshot<T>(&self, work: impl FnOnce(&Connection) -> Result<T, Fault>) -> Result<T, Fault> {
        // A removed or replaced file can still be read, but its data is stale.
        self.database.check_file()?;
        let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
        let connection = match idle {
            Some(connection) => connection,
            None => connect(&self.database.location, Purpose::Read, &self.database.timeouts)?,
        };
        // One transaction, so that all statements see the same snapshot. An error discards the connection.
        connection.prepare_cached("BEGIN")?.execute([])?;
        let value = work(&connection)?;
        connection.prepare_cached("COMMIT")?.execute([])?;
        self.idle.lock().unwrap_or_else(PoisonError::into_inner).push(connection);
        Ok(value)
    }
}
