//! The transaction of a `transactional` step, which commits the step's statements together with its journal entry.
//!
//! It is an XA transaction that commits in one phase. An ordinary transaction ends silently after a deadlock, a
//! `COMMIT` or a DDL statement, and the step's writes would then be committed without the entry. An XA transaction
//! rejects them.

use crate::backend::boxed;
use crate::connection::{Fault, Pipeline, WorkKind, sql, work};
use crate::isolation::IsolationLevel;
use crate::shared_transaction::SharedTx;
use crate::store::MySqlStore;
use saga_core::RunId;
use saga_core::outbox::MessageIds;
use saga_core::store::backend::{Backend, execute_write};
use saga_core::store::{Append, Refused, StoreError, StoreFuture, TransactionalStore, Write, Written};
use sqlx::mysql::MySqlTransactionManager;
use sqlx::pool::PoolConnection;
use sqlx::{AssertSqlSafe, Executor, MySql, MySqlConnection, SqlSafeStr};
use sqlx_core::transaction::TransactionManager;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// Extra time to commit a step that used its whole timeout. The commit may wait for other writes to its run.
const COMMIT_ALLOWANCE: Duration = Duration::from_secs(10);

/// The largest `wait_timeout` that all platforms accept, in seconds.
const LONGEST_WAIT: u64 = 2_147_483;

/// Restores a connection's settings. With `completion_type = CHAIN`, sqlx's `ROLLBACK` has begun a new transaction.
const RESET: &str = "ROLLBACK AND NO CHAIN; SET wait_timeout = @saga_wait_timeout";

/// The transaction of a `transactional` step. Use it like a connection: `sqlx::query(..).execute(&mut **tx)`.
///
/// When the step returns, the engine commits the transaction together with the step's outcome. It rolls back if the
/// step fails, times out or is lost.
///
/// - It is an XA transaction, so the server rejects your own `COMMIT`, and statements that would commit implicitly,
///   such as `CREATE TABLE` and `TRUNCATE`. Savepoints work.
/// - A deadlock rolls back the whole transaction, so a step that ignores one counts as refused. Any other failed
///   statement undoes only itself.
/// - Write only to InnoDB tables, because other engines cannot roll back.
/// - Restore any session variable that you change, because the engine commits on the same connection.
/// - On MySQL, the step can use temporary tables only if an administrator has turned `xa_detach_on_prepare` off.
///
/// The transaction has the level from [`MySqlOptions::isolation_level`](crate::MySqlOptions::isolation_level), or else
/// that of the pool's connections, which is `REPEATABLE READ` by default.
pub struct MySqlTransaction {
    connection: PoolConnection<MySql>,
    pub(crate) store: MySqlStore,
    /// The run whose step uses the transaction.
    pub(crate) run: Option<RunId>,
    pub(crate) message_ids: MessageIds,
    xid: Uuid,
    /// Whether the transaction has ended, and the connection has its former settings again.
    is_reusable: bool,
}

impl Drop for MySqlTransaction {
    fn drop(&mut self) {
        if self.is_reusable {
            return;
        }
        // This rolls the transaction back, but a running statement would keep its connection and its locks.
        self.connection.close_on_drop();
        // So kill the connection too. Find it by the named lock that `begin` took: after a restart of the server, its
        // number could belong to another connection.
        let store = self.store.clone();
        let xid = self.xid;
        let kill = work!(pipeline, [] match pipeline.execute(sql!("KILL IS_USED_LOCK('{xid}')")).await {
            Err(fault) if fault.server_error().is_some() => Ok(false),
            killed => killed,
        });
        tokio::spawn(async move { store.sessions().run(WorkKind::Writes, kill).await });
    }
}

impl fmt::Debug for MySqlTransaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MySqlTransaction")
    }
}

impl Deref for MySqlTransaction {
    type Target = MySqlConnection;

    fn deref(&self) -> &MySqlConnection {
        &self.connection
    }
}

impl DerefMut for MySqlTransaction {
    fn deref_mut(&mut self) -> &mut MySqlConnection {
        &mut self.connection
    }
}

impl MySqlTransaction {
    pub(crate) fn pipeline(&mut self) -> Pipeline<'_> {
        self.store.sessions().shared(&mut self.connection)
    }

    async fn begin(store: MySqlStore, within: Duration) -> Result<MySqlTransaction, Fault> {
        let limits = store.sessions().limits;
        let xid = Uuid::new_v4();
        let set_level = store.backend().isolation_level.map_or("", IsolationLevel::statement);
        let connection = store.pool().acquire().await?;
        let mut transaction = MySqlTransaction {
            connection,
            store,
            run: None,
            message_ids: MessageIds::default(),
            xid,
            is_reusable: false,
        };
        // A transaction that is idle for longer belongs to a lost worker, and must release its locks.
        let idle = within.saturating_add(COMMIT_ALLOWANCE).as_secs().min(LONGEST_WAIT);
        let begin = format!(
            "SET @saga_wait_timeout = @@wait_timeout, wait_timeout = {idle}; DO GET_LOCK('{xid}', 0);
             {set_level} XA START '{xid}'"
        );
        // Going through sqlx makes a nested `begin()` create a savepoint.
        let begin = Some(AssertSqlSafe(begin).into_sql_str());
        limits.wait(MySqlTransactionManager::begin(&mut transaction, begin)).await?;
        transaction.pipeline().check_writable().await?;
        Ok(transaction)
    }

    /// Runs statements that end the transaction, and prepares the connection for its next user.
    async fn end(&mut self, statements: String) -> Result<(), Fault> {
        let limits = self.store.sessions().limits;
        // Release the named lock first, so that `drop` can no longer kill this connection. A `KILL` would end the
        // commit's wait for a replica.
        let statements = format!("DO RELEASE_LOCK('{}'); {statements}", self.xid);
        limits.wait(self.connection.execute(AssertSqlSafe(statements))).await?;
        let reset = async {
            // This only tells sqlx that the transaction has ended.
            MySqlTransactionManager::rollback(&mut self.connection).await?;
            self.connection.execute(RESET).await
        };
        self.is_reusable =
            limits.wait(reset).await.is_ok() && MySqlTransactionManager::get_transaction_depth(self) == 0;
        Ok(())
    }

    async fn roll_back(mut self) -> Result<(), Fault> {
        self.pipeline().check_writable().await?;
        match self.end(format!("XA END '{0}'; XA ROLLBACK '{0}'", self.xid)).await {
            // A deadlock has already rolled the transaction back.
            Err(fault) if fault.is_xa_error() => Ok(()),
            result => result,
        }
    }

    async fn commit(mut self, append: Append) -> Result<Result<Written, Refused>, Fault> {
        let store = self.store.clone();
        let run = append.run;
        let mut tx = SharedTx::of_step(&store, &mut self.connection, run);
        let written = execute_write(&mut tx, Write::Append(append)).await?;
        let made_due = tx.made_due;
        if written.is_ok() {
            self.end(format!("XA END '{0}'; XA COMMIT '{0}' ONE PHASE", self.xid)).await?;
            store.backend().publish(&[run]);
            if made_due {
                store.backend().due.notify_waiters();
            }
        }
        Ok(written)
    }
}

impl TransactionalStore<MySqlTransaction> for MySqlStore {
    fn is(&self, other: &MySqlStore) -> bool {
        Arc::ptr_eq(&self.kernel, &other.kernel)
    }

    fn begin(&self, within: Duration) -> StoreFuture<'_, MySqlTransaction> {
        boxed(MySqlTransaction::begin(self.clone(), within))
    }

    fn set_run(&self, transaction: &mut MySqlTransaction, run: RunId) {
        transaction.run = Some(run);
    }

    fn set_message_ids(&self, transaction: &mut MySqlTransaction, ids: MessageIds) {
        transaction.message_ids = ids;
    }

    fn roll_back(&self, transaction: MySqlTransaction) -> StoreFuture<'_, ()> {
        boxed(transaction.roll_back())
    }

    fn finish(&self, transaction: MySqlTransaction, append: Append) -> StoreFuture<'_, Result<Written, Refused>> {
        const IGNORED: &str = "the server rolled back the step's transaction, but the step did not return the error";
        Box::pin(async move {
            match transaction.commit(append).await {
                Ok(result) => Ok(result),
                Err(fault) if fault.is_xa_error() => {
                    Ok(Err(Refused::Rejected(format!("{IGNORED}: {}", StoreError::from(fault)))))
                }
                Err(fault) => fault.into_refusal().map(Err),
            }
        })
    }
}
