//! The transaction of a step: its own statements, and the append that says that it is done, in one commit.
//!
//! Decides that one step at a time has the write lock, and what the end of its transaction means. Knows no step.

use crate::backend::commit_batch;
use crate::connection::{Purpose, connect};
use crate::fault::{Fault, patiently};
use crate::options::{Patience, Place};
use crate::watch::Watch;
use crate::writer::Guard;
use rusqlite::Connection;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization, TransactionOperation};
use saga_model::run::Timestamp;
use saga_store::backend::Outcome;
use saga_store::outbox::Targets;
use saga_store::{Append, Clock, Refused, StoreError, Write, Written};
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// Where the connections of steps go, and whose turn it is.
#[derive(Clone)]
pub(crate) struct Steps {
    pub(crate) place: Place,
    pub(crate) watch: Watch,
    patience: Patience,
    /// SQLite has one writer: who waits here waits in order, and keeps no thread busy.
    turn: Arc<Mutex<()>>,
    /// Where the messages of steps go.
    pub(crate) targets: Targets,
}

impl Steps {
    pub(crate) fn at(place: Place, watch: Watch, patience: Patience) -> Steps {
        Steps { place, watch, patience, turn: Arc::default(), targets: Targets::default() }
    }

    /// Whether these are the same steps: they take turns.
    pub(crate) fn are(&self, others: &Steps) -> bool {
        Arc::ptr_eq(&self.turn, &others.turn)
    }

    fn open(&self) -> Result<Connection, StoreError> {
        let Place::File(_) = &self.place else {
            let words = "a database in memory has one connection, and a transactional step needs its own: open a file";
            return Err(StoreError::NotAStore(words.to_owned()));
        };
        self.watch.check()?;
        let connection = connect(&self.place, Purpose::Write, &self.patience)?;
        patiently(&self.patience, || connection.execute_batch("BEGIN IMMEDIATE"))?;
        Ok(connection)
    }
}

/// The step cannot commit: what it had written would be there, and the journal would not say so. It can roll back, and then writes nothing more.
/// Savepoints are its own.
fn no_commit() -> impl FnMut(AuthContext<'_>) -> Authorization + Send + 'static {
    let mut ended = false;
    move |context| match context.action {
        AuthAction::Transaction { operation: TransactionOperation::Rollback } => {
            ended = true;
            Authorization::Allow
        }
        AuthAction::Transaction { .. } => Authorization::Deny,
        AuthAction::Insert { .. } | AuthAction::Update { .. } | AuthAction::Delete { .. } if ended => {
            Authorization::Deny
        }
        _ => Authorization::Allow,
    }
}

/// The transaction of a `transactional` step. Use it like a connection: `tx.execute("..", ..)`.
///
/// The engine commits it together with the step's outcome when the step returns, and rolls it back if the step fails, takes too long or is
/// lost. SQLite refuses a `COMMIT` of your own as "not authorized". While the transaction is open, nobody else
/// can write to the file, and no worker can renew its leases. So do nothing in such a step but write.
pub struct SqliteTransaction {
    connection: Connection,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) targets: Targets,
    /// Given back when the connection is closed: fields are dropped in this order.
    _turn: OwnedMutexGuard<()>,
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
    /// Waits for its turn, and begins.
    pub(crate) async fn begin(steps: Steps, clock: Arc<dyn Clock>) -> Result<SqliteTransaction, StoreError> {
        let (turn, targets) = (steps.turn.clone().lock_owned().await, steps.targets.clone());
        let connection = tokio::task::spawn_blocking(move || steps.open()).await.map_err(|_| ended())??;
        Ok(SqliteTransaction { connection, clock, targets, _turn: turn })
    }

    /// The same for whoever may not end it.
    pub(crate) fn for_a_step(mut self) -> Result<SqliteTransaction, StoreError> {
        self.connection.authorizer(Some(no_commit())).map_err(|error| Fault::Sql(error).store())?;
        Ok(self)
    }

    /// Writes the append, and commits.
    pub(crate) async fn finish(mut self, append: Append) -> Result<Result<Written, Refused>, StoreError> {
        let now = self.clock.reading();
        tokio::task::spawn_blocking(move || finished(&mut self.connection, append, now)).await.map_err(|_| ended())?
    }
}

fn ended() -> StoreError {
    StoreError::Unavailable("the async runtime has ended".to_owned())
}

/// Closed without a commit, the connection rolls back.
fn finished(
    connection: &mut Connection,
    append: Append,
    now: Timestamp,
) -> Result<Result<Written, Refused>, StoreError> {
    connection.authorizer(None::<fn(AuthContext<'_>) -> Authorization>).map_err(|error| Fault::Sql(error).store())?;
    if connection.is_autocommit() {
        let words = "the step ended its transaction itself: its effect cannot be committed with its outcome";
        return Ok(Err(Refused::Rejected(words.to_owned())));
    }
    let answers =
        commit_batch(connection, &[Write::Append(append).into()], now, Guard::Savepoints).map_err(Fault::store)?;
    let written = match answers.into_iter().next().map(|result| result.and_then(Outcome::into_written)) {
        Some(Ok(written)) => written,
        Some(Err(refused)) => return Ok(Err(refused)),
        None => return Err(StoreError::Unavailable("the store did not answer an append".to_owned())),
    };
    match connection.execute_batch("COMMIT") {
        Ok(()) => Ok(Ok(written)),
        // A deferred constraint, or a disk that failed: in both cases nothing was committed, or the journal tells.
        Err(error) => Fault::Sql(error).refusal().map(Err),
    }
}
