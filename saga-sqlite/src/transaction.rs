//! The transaction of a transactional step, which commits the step's statements together with its journal entry.

use crate::backend::Tx;
use crate::database::Database;
use crate::fault::{Fault, begin_write};
use crate::versions::set_authorizer;
use crate::writer::Savepoints;
use rusqlite::Connection;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization, TransactionOperation};
use saga_model::run::RunId;
use saga_model::run::Timestamp;
use saga_store::backend::Outcome;
use saga_store::outbox::{MessageIds, Targets};
use saga_store::{Append, Clock, Refused, StoreError, Write, Written};
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// Opens a connection for each transactional step, one step at a time.
#[derive(Clone)]
pub(crate) struct StepConnections {
    pub(crate) database: Database,
    /// SQLite has one writer. Waiting on this mutex is fair and, unlike waiting for SQLite's lock, blocks no thread.
    lock: Arc<Mutex<()>>,
    /// The relays' targets, which validate the messages that steps publish.
    pub(crate) targets: Targets,
}

impl StepConnections {
    pub(crate) fn new(database: Database) -> StepConnections {
        StepConnections { database, lock: Arc::default(), targets: Targets::default() }
    }

    /// Returns whether both belong to the same store.
    pub(crate) fn is_same(&self, other: &StepConnections) -> bool {
        Arc::ptr_eq(&self.lock, &other.lock)
    }

    fn open(&self) -> Result<Connection, StoreError> {
        if self.database.location.path().is_none() {
            let message =
                "an in-memory database has one connection, but a transactional step needs its own: open a file";
            return Err(StoreError::NotAStore(message.to_owned()));
        }
        let connection = self.database.connect_for_writing()?;
        begin_write(&connection, &self.database.timeouts)?;
        Ok(connection)
    }
}

/// Returns an authorizer that denies `COMMIT`, which would persist the step's writes without a journal entry.
/// Savepoints and `ROLLBACK` are allowed. After a `ROLLBACK`, all writes are denied.
fn deny_commit() -> impl FnMut(AuthContext<'_>) -> Authorization + Send + 'static {
    let mut rolled_back = false;
    move |context| match context.action {
        AuthAction::Transaction { operation: TransactionOperation::Rollback } => {
            rolled_back = true;
            Authorization::Allow
        }
        AuthAction::Transaction { .. } => Authorization::Deny,
        AuthAction::Insert { .. } | AuthAction::Update { .. } | AuthAction::Delete { .. } if rolled_back => {
            Authorization::Deny
        }
        _ => Authorization::Allow,
    }
}

/// The transaction of a `transactional` step. Use it like a connection: `tx.execute("..", ..)`.
///
/// When the step returns, the engine commits the transaction together with the step's outcome. It rolls back if the
/// step fails, times out or is lost. SQLite rejects your own `COMMIT` as "not authorized".
///
/// While the transaction is open, no other connection can write to the file, so no worker can renew its leases, and the
/// run's other branches wait. Keep such a step short: do nothing in it but database work.
///
/// The store must be a file, because an in-memory store has only one connection.
pub struct SqliteTransaction {
    connection: Connection,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) targets: Targets,
    /// The run whose step uses the transaction.
    pub(crate) run: Option<RunId>,
    pub(crate) message_ids: MessageIds,
    /// Declared after `connection`, so that the lock is released only after the connection has closed.
    _lock: OwnedMutexGuard<()>,
}

impl fmt::Debug for SqliteTransaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SqliteTransaction")
    }
}

impl Deref for SqliteTransaction {
    type Target = Connection;
    fn deref(&self) -> &Connection {
        &self.connection
    }
}

impl SqliteTransaction {
    /// Waits until no other step has a transaction, and begins one.
    pub(crate) async fn begin(steps: StepConnections, clock: Arc<dyn Clock>) -> Result<SqliteTransaction, StoreError> {
        let lock = steps.lock.clone().lock_owned().await;
        let targets = steps.targets.clone();
        let connection = tokio::task::spawn_blocking(move || steps.open()).await.map_err(|_| runtime_shut_down())??;
        Ok(SqliteTransaction { connection, clock, targets, run: None, message_ids: MessageIds::default(), _lock: lock })
    }

    /// Prevents the holder from committing.
    pub(crate) fn without_commit(mut self) -> Result<SqliteTransaction, StoreError> {
        set_authorizer(&mut self.connection, Some(deny_commit()))
            .map_err(|error| Fault::Sql(error).into_store_error())?;
        Ok(self)
    }

    pub(crate) async fn finish(mut self, append: Append) -> Result<Result<Written, Refused>, StoreError> {
        let now = self.clock.reading();
        tokio::task::spawn_blocking(move || append_and_commit(&mut self.connection, append, now))
            .await
            .map_err(|_| runtime_shut_down())?
    }
}

fn runtime_shut_down() -> StoreError {
    StoreError::Unavailable("the async runtime has shut down".to_owned())
}

/// On any early return, dropping the connection rolls the transaction back.
fn append_and_commit(
    connection: &mut Connection,
    append: Append,
    now: Timestamp,
) -> Result<Result<Written, Refused>, StoreError> {
    set_authorizer(connection, None::<fn(AuthContext<'_>) -> Authorization>)
        .map_err(|error| Fault::Sql(error).into_store_error())?;
    if connection.is_autocommit() {
        let message = "the step ended its transaction itself: its effect cannot be committed with its outcome";
        return Ok(Err(Refused::Rejected(message.to_owned())));
    }
    let results = Tx::new(connection, now)
        .commit_batch(&[Write::Append(append).into()], Savepoints::On)
        .map_err(Fault::into_store_error)?;
    let written = match results.into_iter().next().map(|result| result.and_then(Outcome::into_written)) {
        Some(Ok(written)) => written,
        Some(Err(refused)) => return Ok(Err(refused)),
        None => return Err(StoreError::Unavailable("the store returned no result for an append".to_owned())),
    };
    match connection.execute_batch("COMMIT") {
        Ok(()) => Ok(Ok(written)),
        // A deferred constraint or the disk failed. After a disk error, the commit may still have succeeded. The
        // journal then has the step's outcome, which was in the same transaction.
        Err(error) => Fault::Sql(error).into_refusal().map(Err),
    }
}
