//! The transaction of a step: its own statements, and the append that says that it is done, in one commit.
//!
//! Decides how its session is set up, and what the end of it means. Knows no step.

use crate::PgStore;
use crate::dedicated_connection::BEGIN;
use crate::fault::{Fault, code};
use crate::pooled_connection::Borrowed;
use crate::statements::Statements;
use crate::tx::Tx;
use saga_store::backend::{Operation, Outcome, execute};
use saga_store::outbox::Targets;
use saga_store::{Append, Refused, StoreError, StoreFuture, TransactionalStore, Write, Written};
use sqlx::postgres::PgTransactionManager;
use sqlx::{AssertSqlSafe, Executor, PgConnection, SqlSafeStr};
use sqlx_core::transaction::TransactionManager;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;

/// As for the writer, whatever the defaults of the session are. The user's own limits of a statement hold here: the statements are theirs.
const SETTINGS: &str = "SET LOCAL plan_cache_mode = force_custom_plan; SET LOCAL synchronous_commit = on";

/// A step that took all its time has still to be committed, behind others of its run.
const TO_COMMIT: Duration = Duration::from_secs(10);

/// A step may leave its transaction alone for as long as it may take. Whoever does so for longer has vanished, and others wait for what he locked.
fn settings(within: Duration) -> String {
    let longest = u64::try_from(i32::MAX).unwrap_or_default();
    let idle = u64::try_from(within.saturating_add(TO_COMMIT).as_millis()).unwrap_or(longest).min(longest);
    format!("{SETTINGS}; SET LOCAL idle_in_transaction_session_timeout = {idle}")
}

/// The transaction of a `transactional` step. Use it like a connection: `sqlx::query(..).execute(&mut **tx)`.
///
/// The engine commits it together with the step's outcome when the step returns, and rolls it back if the step fails, takes too long or is
/// lost. Do not commit it yourself: then the effect would be there, and the journal would not know. As always in PostgreSQL, a statement that fails
/// makes the whole transaction fail: return an error then, or use a savepoint.
pub struct PgTransaction {
    connection: Borrowed,
    pub(crate) statements: Arc<Statements>,
    pub(crate) targets: Targets,
}

/// Rolls back what was not committed, when the connection is given back.
impl Drop for PgTransaction {
    fn drop(&mut self) {
        PgTransactionManager::start_rollback(&mut self.connection);
    }
}

impl fmt::Debug for PgTransaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PgTransaction")
    }
}

impl Deref for PgTransaction {
    type Target = PgConnection;
    fn deref(&self) -> &PgConnection {
        &self.connection
    }
}

impl DerefMut for PgTransaction {
    fn deref_mut(&mut self) -> &mut PgConnection {
        &mut self.connection
    }
}

impl TransactionalStore<PgTransaction> for PgStore {
    fn is(&self, other: &PgStore) -> bool {
        Arc::ptr_eq(&self.backend().statements, &other.backend().statements)
    }

    fn begin(&self, within: Duration) -> StoreFuture<'_, PgTransaction> {
        Box::pin(async move {
            let connection = self.backend().pool.borrow().await.map_err(Fault::store)?;
            let primary = Arc::clone(&connection.primary);
            let mut open =
                PgTransaction { connection, statements: self.backend().statements(), targets: self.targets.clone() };
            let begun = async {
                PgTransactionManager::begin(&mut open, Some(BEGIN.into_sql_str())).await?;
                open.execute(AssertSqlSafe(settings(within))).await
            };
            if let Err(fault) = primary.in_time(begun).await {
                open.connection.is_spent = fault.is_lost();
                return Err(fault.store());
            }
            Ok(open)
        })
    }

    fn roll_back(&self, mut transaction: PgTransaction) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            let primary = Arc::clone(&transaction.connection.primary);
            let rolled_back = async {
                // With the savepoints that the step may have left.
                while PgTransactionManager::get_transaction_depth(&transaction) > 0 {
                    PgTransactionManager::rollback(&mut transaction).await?;
                }
                primary.check(&mut transaction).await
            };
            let rolled_back = primary.in_time(rolled_back).await;
            rolled_back.map_err(|fault| {
                transaction.connection.is_spent = true;
                fault.store()
            })
        })
    }

    fn finish(&self, transaction: PgTransaction, append: Append) -> StoreFuture<'_, Result<Written, Refused>> {
        Box::pin(self.finished(transaction, append))
    }
}

impl PgStore {
    async fn finished(
        &self,
        mut transaction: PgTransaction,
        append: Append,
    ) -> Result<Result<Written, Refused>, StoreError> {
        let (backend, operations) = (self.backend(), [Operation::from(Write::Append(append))]);
        let primary = Arc::clone(&transaction.connection.primary);
        // Every early return drops the transaction, which rolls it back.
        let mut tx = Tx::new(&mut transaction, &backend.statements, backend.reading());
        let (done, due) = (primary.in_time(execute(&mut tx, &operations)).await, tx.due);
        transaction.connection.is_spent = done.as_ref().is_err_and(Fault::is_lost);
        let written = match done {
            Ok(mut answers) => match answers.pop() {
                Some(Ok(Outcome::Written(written))) => written,
                Some(Err(refused)) => return Ok(Err(refused)),
                _ => {
                    return Err(StoreError::Unavailable("the store gave an unexpected answer to an append".to_owned()));
                }
            },
            Err(fault) => return rejected(fault).map(Err),
        };
        match primary.in_time(PgTransactionManager::commit(&mut transaction)).await {
            Ok(()) => {
                backend.cursor.is_due(due);
                Ok(Ok(written))
            }
            Err(fault) => rejected(fault).map(Err),
        }
    }
}

/// What was written is not acceptable, or a statement of the step failed and the step went on: nothing of it is there, for certain.
///
/// # Errors
/// Otherwise it is not known.
fn rejected(fault: Fault) -> Result<Refused, StoreError> {
    if matches!(&fault, Fault::Sql(error) if code(error) == "25P02") {
        let words = "a statement of the step had failed, and the step did not answer with an error";
        return Ok(Refused::Rejected(format!("{words}: {}", fault.store())));
    }
    fault.refusal().ok_or_else(|| fault.store())
}
