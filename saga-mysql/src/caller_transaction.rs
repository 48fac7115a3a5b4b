//! Starts, signals and cancels runs in the caller's transaction.
//!
//! That transaction is usually `REPEATABLE READ`. Its plain reads then return an old snapshot, and its locking reads of
//! missing rows take gap locks, which would block the starts of all other runs. Committed rows are therefore read on
//! one of the store's own connections. The caller's connection reads its own writes, and locks only rows that exist.

use crate::connection::{Fault, Lane, Pipeline, sql, work};
use crate::statements::Tx;
use crate::store::MySqlStore;
use saga_core::inside::{JoinsTransactions, Request, no_transaction};
use saga_core::store::backend::{Load, Mutation, Query, Rows, Transaction, unsupported};
use saga_core::store::working::{Changes, LoadedItem, LoadedRun};
use saga_core::store::{RunRow, StoreError};
use saga_core::{ClientError, RunId, Timestamp};
use sqlx::mysql::MySqlTransactionManager;
use sqlx::{Connection, Executor, MySql, MySqlConnection};
use sqlx_core::transaction::TransactionManager;
use std::pin::Pin;
use std::time::Duration;

/// Fails unless a transaction is open. After a deadlock the server has rolled back, but sqlx does not know that.
const CHECK_OPEN: &str = "SAVEPOINT saga_check; RELEASE SAVEPOINT saga_check";

/// Identifies a store and its server. The store's ID is not enough, because a restored copy has the same one.
const IDENTITY: &str = "CONCAT_WS(' ', (SELECT HEX(id) FROM saga_store), HEX(@@hostname), @@port, HEX(@@datadir)
    /*!80000 , HEX(@@server_uuid) */)";

impl JoinsTransactions for MySqlStore {
    type Connection<'a> = &'a mut MySqlConnection;
    type Transaction<'a> = sqlx::Transaction<'a, MySql>;
    type Error = sqlx::Error;
    type Answer<'a, T: Send + 'static> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>> {
        let mut tx = CallerTransaction { store: self.clone(), connection };
        Box::pin(async move {
            tx.check().await?;
            request.perform_in(&mut tx).await
        })
    }

    fn commit_then<'a, T: Send + 'static>(
        &self,
        mut transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, sqlx::Error>> {
        let store = self.clone();
        Box::pin(async move {
            transaction.execute(CHECK_OPEN).await.map_err(|error| match error {
                sqlx::Error::Database(_) => sqlx::Error::InvalidArgument(format!(
                    "the transaction has already ended, as it does after a deadlock or a DDL statement: {error}"
                )),
                error => error,
            })?;
            transaction.commit().await?;
            store.backend().due.notify_waiters();
            Ok(then())
        })
    }
}

struct CallerTransaction<'a> {
    store: MySqlStore,
    connection: &'a mut MySqlConnection,
}

/// Rolls back to an open savepoint when it is dropped. The guard of `Connection::begin` would roll back the caller's
/// whole transaction if it were dropped before the savepoint exists.
struct Savepoint<'a> {
    connection: &'a mut MySqlConnection,
    is_open: bool,
}

impl Drop for Savepoint<'_> {
    fn drop(&mut self) {
        if self.is_open {
            MySqlTransactionManager::start_rollback(self.connection);
        }
    }
}

/// Wraps the caller's connection, on which the caller's own lock timeout applies. After a timeout on the client, the
/// statement would keep waiting, and the caller's rollback would get its error.
fn pipeline<'c>(store: &'c MySqlStore, connection: &'c mut MySqlConnection) -> Pipeline<'c> {
    let mut pipeline = store.sessions().shared(connection);
    pipeline.limits.timeout = Duration::MAX;
    pipeline
}

impl CallerTransaction<'_> {
    /// Checks that a transaction is open, and that it is on the store's server.
    async fn check(&mut self) -> Result<(), ClientError> {
        match self.connection.execute(CHECK_OPEN).await {
            Ok(_) if self.connection.is_in_transaction() => {}
            Ok(_) | Err(sqlx::Error::Database(_)) => return Err(no_transaction("begin()")),
            Err(error) => return Err(Fault::Sql(error).into()),
        }
        let select = &sql!("SELECT {IDENTITY}, @@autocommit = 1");
        let read = work!(own, [select] own.select::<(String, bool)>(select).await);
        let expected = self.store.sessions().run(Lane::Lookups, read).await?;
        let cause = match pipeline(&self.store, self.connection).select::<(String, bool)>(select.clone()).await {
            Ok(found) if expected == found => return Ok(()),
            // After a deadlock, such a connection would begin another transaction, and the check would pass.
            Ok(found) if matches!(found[..], [(_, false)]) => {
                return Err(StoreError::Unsafe("`autocommit` is 0 on your connection, but must be 1".to_owned()).into());
            }
            Ok(_) => "its database holds another store, or a copy".to_owned(),
            Err(fault) if fault.is_schema_error() => fault.server_error().map(ToString::to_string).unwrap_or_default(),
            Err(fault) => return Err(fault.into()),
        };
        Err(StoreError::NotAStore(format!("begin the transaction on the server of the store: {cause}")).into())
    }

    async fn committed(&self, load: &Load) -> Result<Rows, Fault> {
        let load = work!(pipeline, [load] Tx::new(pipeline, None).load(&load).await);
        self.store.sessions().run(Lane::Lookups, load).await
    }

    async fn load_own(&mut self, load: &Load) -> Result<Rows, Fault> {
        Tx::new(&mut pipeline(&self.store, self.connection), None).load(load).await
    }

    async fn query_own(&mut self, query: &Query) -> Result<Rows, Fault> {
        Tx::new(&mut pipeline(&self.store, self.connection), None).query(query).await
    }

    /// Returns the runs that the caller has created with these keys. It reads ranges, because a lookup in the unique
    /// index stops at the first row, which can be a purged run in the snapshot. No key contains NUL.
    async fn created(&mut self, keys: &[(String, String)]) -> Result<Vec<LoadedRun>, Fault> {
        let ranges = keys.iter().map(|(tenant, key)| (tenant.clone(), key.clone()..=format!("{key}\0"))).collect();
        let seen: Vec<(RunId, String, String, bool)> = self.query_own(&Query::RunKeys(ranges)).await?.into_vec()?;
        let runs: Vec<LoadedRun> = self.lock(seen.iter().map(|(run, ..)| *run).collect()).await?.into_vec()?;
        Ok(runs.into_iter().filter(|run| keys.iter().any(|(_, key)| *key == run.row.key)).collect())
    }

    /// Locks these runs. That omits the ones which only a stale snapshot or a dirty read has shown.
    async fn lock(&mut self, runs: Vec<RunId>) -> Result<Rows, Fault> {
        if runs.is_empty() { Ok(Rows::default()) } else { self.load_own(&Load::Runs(runs)).await }
    }
}

impl Transaction for CallerTransaction<'_> {
    type Error = Fault;

    async fn now(&mut self) -> Result<Timestamp, Fault> {
        Tx::new(&mut pipeline(&self.store, self.connection), self.store.backend().time.injected()).now().await
    }

    async fn load(&mut self, load: &Load) -> Result<Rows, Fault> {
        match load {
            Load::Runs(runs) => {
                let existing: Vec<RunRow> = self.query(&Query::RunsById(runs.clone())).await?.into_vec()?;
                self.lock(existing.iter().map(|row| row.run).collect()).await
            }
            // The run is locked, so the items after its committed `inbox_last` are the caller's own.
            Load::Items { pending, ids } => {
                let runs: Vec<RunId> = pending.iter().chain(ids.iter().map(|(run, _)| run)).copied().collect();
                let committed: Vec<RunRow> = self.store.backend().read(Query::RunsById(runs)).await?.into_vec()?;
                let mut items: Vec<(RunId, LoadedItem)> = self.load_own(load).await?.into_vec()?;
                items.retain(|(run, item)| committed.iter().all(|row| row.run != *run || item.number > row.inbox_last));
                items.extend(self.committed(load).await?.into_vec::<(RunId, LoadedItem)>()?);
                Ok(items.into())
            }
            Load::RunsByKey(_) | Load::Reviews(_) | Load::JournalEnds(_) => match self.committed(load).await? {
                rows if !rows.is_empty() => Ok(rows),
                _ if let Load::RunsByKey(keys) = load => Ok(self.created(keys).await?.into()),
                _ => self.load_own(load).await,
            },
            other => Err(unsupported(other).into()),
        }
    }

    async fn query(&mut self, query: &Query) -> Result<Rows, Fault> {
        let committed = self.store.backend().read(query.clone()).await?;
        match query {
            // The caller's version of a run is the newer one if the caller has sent it something.
            Query::RunsById(_) => {
                let mut rows: Vec<RunRow> = [committed.into_vec()?, self.query_own(query).await?.into_vec()?].concat();
                rows.sort_by_key(|row| (row.run, std::cmp::Reverse(row.inbox_last)));
                rows.dedup_by_key(|row| row.run);
                Ok(rows.into())
            }
            _ if !committed.is_empty() => Ok(committed),
            Query::RunByKey { tenant, key } => {
                Ok(self.created(&[(tenant.clone(), key.clone())]).await?.into_iter().map(|run| run.row).collect())
            }
            _ => self.query_own(query).await,
        }
    }

    async fn store(&mut self, changes: Changes) -> Result<(), Fault> {
        MySqlTransactionManager::begin(self.connection, None).await?;
        let mut savepoint = Savepoint { connection: self.connection, is_open: true };
        let mut pipeline = pipeline(&self.store, savepoint.connection);
        Tx::new(&mut pipeline, None).store(changes).await?;
        if let Err(fault) = pipeline.flush().await {
            drop(savepoint);
            // After a deadlock the savepoint is gone. Take that error now, or the caller's next statement would get it.
            if fault.is_conflict() {
                self.connection.ping().await.ok();
            }
            return Err(fault);
        }
        MySqlTransactionManager::commit(savepoint.connection).await?;
        savepoint.is_open = false;
        Ok(())
    }

    async fn apply(&mut self, mutation: &Mutation) -> Result<bool, Fault> {
        Err(unsupported(mutation).into())
    }
}
