//! Starts, signals and cancels runs in the caller's transaction.
//!
//! The write lock is taken before the first read, so the results stay valid until the caller commits.

use crate::SqliteStore;
use crate::backend::Tx;
use crate::fault::{Fault, is_busy, store_error};
use crate::options::Location;
use crate::writer::{Savepoints, atomically};
use rusqlite::{Connection, Transaction};
use saga_engine::ClientError;
use saga_engine::client::inside::request::{JoinsTransactions, Request, no_transaction};
use saga_model::run::Timestamp;
use saga_store::StoreError;
use saga_store::backend::{self, Load, Mutation, Query, Rows, run_blocking};
use saga_store::working::Changes;

impl JoinsTransactions for SqliteStore {
    type Connection<'a> = &'a Connection;
    type Transaction<'a> = Transaction<'a>;
    type Error = rusqlite::Error;
    type Answer<'a, T: Send + 'static> = T;

    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>> {
        if connection.is_autocommit() {
            return Err(no_transaction("transaction()"));
        }
        ensure_same_file(&self.steps.database.location, connection)?;
        self.steps.database.check_file()?;
        take_write_lock(connection)?;
        let tx = Tx::new(connection, self.backend().clock.reading());
        run_blocking(request.perform_in(&mut CallerTransaction { connection, tx }))
    }

    fn commit_then<'a, T: Send + 'static>(
        &self,
        transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, rusqlite::Error>> {
        transaction.commit()?;
        self.backend().updates.notify_due();
        Ok(then())
    }
}

fn ensure_same_file(location: &Location, connection: &Connection) -> Result<(), StoreError> {
    let Location::File(path) = location else {
        return Err(StoreError::NotAStore(
            "another connection cannot reach an in-memory store: open a file".to_owned(),
        ));
    };
    // rusqlite returns `None` for a path that is not UTF-8.
    let Some(theirs) = connection.path() else { return Ok(()) };
    if std::fs::canonicalize(theirs).ok() == path.canonicalize().ok() {
        return Ok(());
    }
    let message = format!("the transaction is in \"{theirs}\": begin it in the file of the store, {}", path.display());
    Err(StoreError::NotAStore(message))
}

/// Takes the write lock with a statement that changes nothing.
fn take_write_lock(connection: &Connection) -> Result<(), StoreError> {
    match connection.execute_batch("DELETE FROM saga_migrations WHERE false") {
        Err(error) if is_busy(&error) => Err(StoreError::Unavailable(format!(
            "{error}. SQLite does not wait for the write lock in a transaction that has read already: begin it with \
             `TransactionBehavior::Immediate`, and keep a busy timeout on the connection"
        ))),
        result => result.map_err(store_error),
    }
}

/// Makes each write atomic, so that a failed one leaves the caller's transaction as it was.
struct CallerTransaction<'c> {
    connection: &'c Connection,
    tx: Tx<'c>,
}

impl backend::Transaction for CallerTransaction<'_> {
    type Error = Fault;

    async fn now(&mut self) -> Result<Timestamp, Fault> {
        self.tx.now().await
    }

    async fn load(&mut self, load: &Load) -> Result<Rows, Fault> {
        self.tx.load(load).await
    }

    async fn query(&mut self, query: &Query) -> Result<Rows, Fault> {
        self.tx.query(query).await
    }

    async fn key_registers(&mut self, names: &[String]) -> Result<Vec<(String, String)>, Fault> {
        self.tx.key_registers(names).await
    }

    async fn store(&mut self, changes: Changes) -> Result<(), Fault> {
        atomically(self.connection, Savepoints::On, || run_blocking(self.tx.store(changes)))?
    }

    async fn apply(&mut self, mutation: &Mutation) -> Result<bool, Fault> {
        self.tx.apply(mutation).await
    }
}

impl From<Fault> for ClientError {
    fn from(fault: Fault) -> ClientError {
        fault.into_refusal().map_or_else(ClientError::from, ClientError::from)
    }
}
