//! The transaction of a `transactional` step, which commits the step's statements together with its journal entry.

use crate::PgStore;
use crate::borrowed::Borrowed;
use crate::fault::{Fault, code, is_serialization_conflict};
use crate::kernel_transaction::Tx;
use crate::statements::Statements;
use crate::write_ahead;
use saga_connection::internal::DURABLE_COMMIT;
use saga_model::run::RunId;
use saga_store::backend::{Operation, Outcome, execute};
use saga_store::outbox::{MessageIds, Targets};
use saga_store::{Append, Refused, StoreError, StoreFuture, TransactionalStore, Write, Written};
use sqlx::postgres::PgTransactionManager;
use sqlx::{AssertSqlSafe, Executor, PgConnection, Row, SqlSafeStr};
use sqlx_core::transaction::TransactionManager;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;

/// The settings that the store's statements need. Each transaction sets them, because a pooled connection may have others.
/// `statement_timeout` is not changed, because the transaction runs the user's own statements.
const SETTINGS: &str = "SET LOCAL plan_cache_mode = force_custom_plan";

/// Extra time to commit a step that used its whole timeout. The commit may wait for other writes to its run.
const COMMIT_ALLOWANCE: Duration = Duration::from_secs(10);

/// Returns the SQL that begins the transaction of a step with this timeout. A transaction that idles for longer belongs
/// to a lost worker, and must release its locks. The SQL takes no snapshot, so the step can still set its own level.
fn begin_statement(within: Duration) -> String {
    let longest = u64::try_from(i32::MAX).unwrap_or_default();
    let idle = u64::try_from(within.saturating_add(COMMIT_ALLOWANCE).as_millis()).unwrap_or(longest).min(longest);
    format!("BEGIN; {SETTINGS}; SET LOCAL idle_in_transaction_session_timeout = {idle}")
}

/// Makes the commit durable, and returns the isolation level, which the step may have set itself. This query takes a
/// snapshot, so it must follow the step's own statements.
async fn prepare_commit(transaction: &mut PgConnection) -> Result<String, sqlx::Error> {
    let sql = format!(
        "SELECT current_setting('transaction_isolation'), set_config('synchronous_commit', {DURABLE_COMMIT}, true)"
    );
    transaction.fetch_one(AssertSqlSafe(sql)).await?.try_get(0)
}

/// The transaction of a `transactional` step. Use it like a connection: `sqlx::query(..).execute(&mut **tx)`.
///
/// When the step returns, the engine commits the transaction together with the step's outcome. It rolls back if the
/// step fails, times out or is lost. Do not commit it yourself, or the effect would exist without a journal entry. As
/// always in PostgreSQL, a failed statement aborts the whole transaction: return an error, or use a savepoint. A step
/// that ignores the error and returns `Ok` counts as refused.
///
/// # Isolation levels
///
/// The transaction has the pool's default isolation level, like your other transactions. A step can choose its own with
/// `SET TRANSACTION ISOLATION LEVEL ..` as its first statement. Lease renewals, signals and the journal entries of
/// other branches never conflict with it. A serialization failure or a deadlock has these results:
///
/// | PostgreSQL reports it | result |
/// | --- | --- |
/// | for a statement of the step | the step gets the error. As a `PlainFailure` it is transient, and uses up one attempt |
/// | for `tx.publish` | the step gets the error, which counts as a failure of the database, not of the step |
/// | at the commit | the step runs again after its backoff, without using up an attempt |
///
/// Above `READ COMMITTED`, PostgreSQL commits the step with its journal entry, and the store then updates the run's
/// row. If the worker dies in between, lists show the run's previous status until another worker continues it.
pub struct PgTransaction {
    borrowed: Borrowed,
    pub(crate) statements: Arc<Statements>,
    pub(crate) targets: Targets,
    /// The run whose step uses the transaction.
    pub(crate) run: Option<RunId>,
    pub(crate) message_ids: MessageIds,
    /// Whether a write to the outbox lost a conflict, which is not the step's fault.
    pub(crate) has_outbox_conflict: bool,
}

/// Rolls back an uncommitted transaction when the connection returns to the pool.
impl Drop for PgTransaction {
    fn drop(&mut self) {
        PgTransactionManager::start_rollback(self);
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
        &self.borrowed.connection
    }
}

impl DerefMut for PgTransaction {
    fn deref_mut(&mut self) -> &mut PgConnection {
        &mut self.borrowed.connection
    }
}

impl TransactionalStore<PgTransaction> for PgStore {
    fn is(&self, other: &PgStore) -> bool {
        Arc::ptr_eq(&self.backend().statements, &other.backend().statements)
    }

    fn begin(&self, within: Duration) -> StoreFuture<'_, PgTransaction> {
        Box::pin(async move {
            let borrowed = self.backend().pool.borrow().await.map_err(Fault::into_store_error)?;
            let primary = Arc::clone(&borrowed.primary);
            let mut open = PgTransaction {
                borrowed,
                statements: self.backend().statements(),
                targets: self.targets.clone(),
                run: None,
                message_ids: MessageIds::default(),
                has_outbox_conflict: false,
            };
            let begun =
                PgTransactionManager::begin(&mut open, Some(AssertSqlSafe(begin_statement(within)).into_sql_str()));
            if let Err(fault) = primary.with_timeout(begun).await {
                open.borrowed.is_broken = fault.is_lost();
                return Err(fault.into_store_error());
            }
            Ok(open)
        })
    }

    fn set_run(&self, transaction: &mut PgTransaction, run: RunId) {
        transaction.run = Some(run);
    }

    fn set_message_ids(&self, transaction: &mut PgTransaction, ids: MessageIds) {
        transaction.message_ids = ids;
    }

    fn roll_back(&self, mut transaction: PgTransaction) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            let primary = Arc::clone(&transaction.borrowed.primary);
            let rolled_back = async {
                // The step may have left savepoints open.
                while PgTransactionManager::get_transaction_depth(&transaction) > 0 {
                    PgTransactionManager::rollback(&mut transaction).await?;
                }
                primary.check(&mut transaction).await
            };
            let rolled_back = primary.with_timeout(rolled_back).await;
            transaction.borrowed.is_broken |= rolled_back.is_err();
            rolled_back.map_err(Fault::into_store_error)?;
            if transaction.has_outbox_conflict {
                return Err(StoreError::Unavailable("another transaction has used the same outbox key".to_owned()));
            }
            Ok(())
        })
    }

    fn finish(&self, mut transaction: PgTransaction, append: Append) -> StoreFuture<'_, Result<Written, Refused>> {
        Box::pin(async move {
            let committed = self.commit_step(&mut transaction, Write::Append(append).into()).await;
            transaction.borrowed.is_broken |= committed.as_ref().is_err_and(Fault::is_lost);
            // This rolls the transaction back, unless it is committed.
            drop(transaction);
            committed.or_else(|fault| refusal(fault).map(Err))
        })
    }
}

impl PgStore {
    /// Writes the step's outcome in its transaction, and commits unless that write is refused.
    async fn commit_step(
        &self,
        transaction: &mut PgTransaction,
        operation: Operation,
    ) -> Result<Result<Written, Refused>, Fault> {
        let backend = self.backend();
        let primary = Arc::clone(&transaction.borrowed.primary);
        let level = primary.with_timeout(prepare_commit(transaction)).await?;
        if let Some(append) = write_ahead::required_for(&level, &operation) {
            return Box::pin(self.commit_ahead(transaction, append)).await;
        }
        let mut tx = Tx::new(transaction, &backend.statements, backend.reading());
        let result = primary.with_timeout(execute(&mut tx, &[operation])).await?.pop();
        let due = tx.due;
        let written = result.unwrap_or(Ok(Outcome::Done)).and_then(Outcome::into_written);
        if written.is_ok() {
            primary.with_timeout(PgTransactionManager::commit(transaction)).await?;
            backend.cursor.mark_due(due);
        }
        Ok(written)
    }

    /// Commits a step above `READ COMMITTED`: inserts its entries, commits, and only then updates the run's row. See
    /// [`write_ahead`].
    async fn commit_ahead(
        &self,
        transaction: &mut PgTransaction,
        append: &Append,
    ) -> Result<Result<Written, Refused>, Fault> {
        let backend = self.backend();
        let primary = Arc::clone(&transaction.borrowed.primary);
        let at = match primary.with_timeout(write_ahead::insert(transaction, backend, append)).await? {
            Ok(at) => at,
            Err(refused) => return Ok(Err(refused)),
        };
        primary.with_timeout(PgTransactionManager::commit(transaction)).await?;
        let updated = primary.with_timeout(write_ahead::update_run(transaction, &backend.statements, append, at)).await;
        if let Err(fault) = updated {
            transaction.borrowed.is_broken = fault.is_lost();
            tracing::debug!(error = %fault.into_store_error(), "the step is committed; the next write updates its run");
        }
        Ok(Ok(Written::Appended { at, told: Vec::new() }))
    }
}

/// Returns a refusal if the transaction certainly did not commit: it lost a conflict, the data was rejected, or the step
/// ignored a failed statement. After any other fault the outcome is unknown, so it is returned as an error.
fn refusal(fault: Fault) -> Result<Refused, StoreError> {
    const IN_FAILED_TRANSACTION: &str = "25P02";
    if matches!(&fault, Fault::Sql(error) if is_serialization_conflict(error)) {
        return Ok(Refused::Conflict(fault.into_store_error().into_message()));
    }
    if matches!(&fault, Fault::Sql(error) if code(error) == IN_FAILED_TRANSACTION) {
        let message = "a statement of the step failed, but the step did not answer with an error";
        return Ok(Refused::Rejected(format!("{message}: {}", fault.into_store_error())));
    }
    fault.refusal().ok_or_else(|| fault.into_store_error())
}
