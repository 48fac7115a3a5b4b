//! Opens the database, and runs each request of the kernel in a transaction.

use super::rows::{Error, Result, Tx};
use super::{claim, load, mutation, query};
use rusqlite::{Connection, TransactionBehavior};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use typed_sagas::Timestamp;
use typed_sagas::store::backend::{
    Backend, Job, JobOutput, Load, Mutation, Query, Rows, SEARCHED_KINDS, Transaction, run_blocking,
};
use typed_sagas::store::working::Changes;
use typed_sagas::store::{Claim, Claimed, Clock, Lease, Refused, StoreError, StoreFuture, WorkerId};

/// Keeps runs in a SQLite file.
pub struct FileBackend {
    connection: Arc<Mutex<Connection>>,
    clock: Arc<dyn Clock>,
}

impl FileBackend {
    // ANCHOR: open
    pub fn open(path: impl AsRef<Path>, clock: impl Clock) -> Result<FileBackend> {
        let connection = Connection::open(path)?;
        // With `synchronous = FULL`, a commit survives a power failure.
        connection.execute_batch("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA foreign_keys = ON")?;
        connection.execute_batch(include_str!("schema.sql"))?;
        for kind in SEARCHED_KINDS {
            let sql = format!("CREATE INDEX IF NOT EXISTS journal_{kind} ON journal (step) WHERE kind = '{kind}'");
            connection.execute_batch(&sql)?;
        }
        Ok(FileBackend { connection: Arc::new(Mutex::new(connection)), clock: Arc::new(clock) })
    }
    // ANCHOR_END: open

    // ANCHOR: transaction
    async fn in_transaction<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Tx<'_>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (connection, clock) = (Arc::clone(&self.connection), Arc::clone(&self.clock));
        let task = tokio::task::spawn_blocking(move || {
            let mut connection = connection.lock().unwrap_or_else(PoisonError::into_inner);
            // After an error or a panic, dropping the transaction rolls it back.
            let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
            let output = work(&mut Tx { connection: &transaction, now: clock.reading() })?;
            transaction.commit()?;
            Ok(output)
        });
        task.await.map_err(|error| StoreError::Unavailable(error.to_string()))?
    }
    // ANCHOR_END: transaction
}

impl Backend for FileBackend {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        Box::pin(async { Ok(self.clock.reading()) })
    }

    fn query(&self, query: Query) -> StoreFuture<'_, Rows> {
        Box::pin(async { Ok(self.in_transaction(move |tx| query::query(tx, &query)).await?) })
    }

    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool> {
        Box::pin(async { Ok(self.in_transaction(move |tx| mutation::apply(tx, &mutation)).await?) })
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        Box::pin(async { Ok(self.in_transaction(move |tx| claim::claim(tx, &claim)).await?) })
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        let worker = worker.clone();
        Box::pin(async move { Ok(self.in_transaction(move |tx| claim::renew(tx, &worker, lease)).await?) })
    }

    // ANCHOR: transact
    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
        Box::pin(async {
            match self.in_transaction(move |tx| run_blocking(job.run(tx))).await {
                Ok(output) => Ok(Ok(output)),
                Err(Error::Rejected(message)) => Ok(Err(Refused::Rejected(message))),
                Err(Error::Store(error)) => Err(error),
            }
        })
    }

    fn has_one_writer(&self) -> bool {
        true
    }
    // ANCHOR_END: transact
}

impl Transaction for Tx<'_> {
    type Error = Error;

    async fn now(&mut self) -> Result<Timestamp> {
        Ok(self.now)
    }

    async fn load(&mut self, load: &Load) -> Result<Rows> {
        load::load(self, load)
    }

    async fn query(&mut self, query: &Query) -> Result<Rows> {
        query::query(self, query)
    }

    async fn store(&mut self, changes: Changes) -> Result<()> {
        mutation::store(self, &changes)
    }

    async fn apply(&mut self, mutation: &Mutation) -> Result<bool> {
        mutation::apply(self, mutation)
    }
}
