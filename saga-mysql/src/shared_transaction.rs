//! The store's reads and writes in a transaction that it shares with the application: a caller's, or a step's.
//!
//! That transaction can have any isolation level, and is usually `REPEATABLE READ`. Its plain reads then return an old
//! snapshot, and its locking reads of missing rows take gap locks, which would block the starts of all other runs.
//! Committed rows are therefore read on one of the store's own connections. The shared connection reads its own writes,
//! and locks only rows that exist.
//!
//! In the names here, *committed* is a read on one of the store's connections, and *own* is one on the shared
//! connection.

use crate::connection::{Fault, Pipeline, Work, WorkKind, work};
use crate::statements::Tx;
use crate::store::MySqlStore;
use saga_core::store::RunRow;
use saga_core::store::backend::{Load, Mutation, Query, Rows, Transaction, unsupported};
use saga_core::store::working::{Changes, LoadedItem, LoadedRun};
use saga_core::{RunId, Timestamp};
use sqlx::mysql::MySqlTransactionManager;
use sqlx::{Connection, MySqlConnection};
use sqlx_core::transaction::TransactionManager;
use std::time::Duration;

pub(crate) struct SharedTx<'a> {
    store: &'a MySqlStore,
    connection: &'a mut MySqlConnection,
    /// The run whose step has the transaction, or `None` in a caller's transaction.
    step: Option<RunId>,
    /// The time at which runs were last locked.
    locked_at: Option<Timestamp>,
    /// Whether a step's commit leaves a run due and unleased.
    pub(crate) made_due: bool,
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

impl<'a> SharedTx<'a> {
    pub(crate) fn of_caller(store: &'a MySqlStore, connection: &'a mut MySqlConnection) -> SharedTx<'a> {
        SharedTx { store, connection, step: None, locked_at: None, made_due: false }
    }

    pub(crate) fn of_step(store: &'a MySqlStore, connection: &'a mut MySqlConnection, run: RunId) -> SharedTx<'a> {
        SharedTx { step: Some(run), ..SharedTx::of_caller(store, connection) }
    }

    pub(crate) fn pipeline(&mut self) -> Pipeline<'_> {
        let mut pipeline = self.store.sessions().shared(self.connection);
        // A caller's own lock timeout applies. After a timeout on the client, the statement would keep waiting, and
        // the caller's rollback would get its error.
        if self.step.is_none() {
            pipeline.limits.timeout = Duration::MAX;
        }
        pipeline
    }

    async fn write(&mut self, changes: Changes) -> Result<(), Fault> {
        let mut pipeline = self.pipeline();
        Tx::new(&mut pipeline, None).store(changes).await?;
        pipeline.flush().await.map(drop)
    }

    /// Reads on one of the store's connections.
    ///
    /// A row can be visible before a replica has it. A step always commits a write afterwards, which confirms the row.
    /// A caller may write nothing, so its reads are confirmed here.
    async fn read(&self, work: impl Work<Rows>) -> Result<Rows, Fault> {
        match self.step {
            Some(_) => self.store.sessions().run(WorkKind::Lookups, work).await,
            None => self.store.sessions().read_confirmed(WorkKind::Lookups, work).await,
        }
    }

    async fn committed(&self, load: &Load) -> Result<Rows, Fault> {
        self.read(work!(pipeline, [load] Tx::new(pipeline, None).load(&load).await)).await
    }

    async fn query_committed(&self, query: &Query) -> Result<Rows, Fault> {
        let injected = self.store.backend().time.injected();
        self.read(work!(pipeline, [query] Tx::new(pipeline, injected).query(&query).await)).await
    }

    async fn load_own(&mut self, load: &Load) -> Result<Rows, Fault> {
        Tx::new(&mut self.pipeline(), None).load(load).await
    }

    async fn query_own(&mut self, query: &Query) -> Result<Rows, Fault> {
        Tx::new(&mut self.pipeline(), None).query(query).await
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
        if runs.is_empty() {
            self.locked_at = None;
            return Ok(Rows::default());
        }
        let injected = self.store.backend().time.injected();
        let mut pipeline = self.pipeline();
        let mut tx = Tx::new(&mut pipeline, injected);
        let rows = tx.load(&Load::Runs(runs)).await?;
        self.locked_at = Some(tx.now().await?);
        Ok(rows)
    }
}

impl Transaction for SharedTx<'_> {
    type Error = Fault;

    async fn now(&mut self) -> Result<Timestamp, Fault> {
        match self.locked_at.or(self.store.backend().time.injected()) {
            Some(now) => Ok(now),
            None => self.pipeline().check_writable().await,
        }
    }

    async fn load(&mut self, load: &Load) -> Result<Rows, Fault> {
        match load {
            // A step's own run exists. Under `SERIALIZABLE`, reading it before locking it could also deadlock.
            Load::Runs(runs) if runs == self.step.as_slice() => self.lock(runs.clone()).await,
            Load::Runs(runs) => {
                // Find out which runs exist first, because locking a missing one would take a gap lock.
                let existing: Vec<RunRow> = self.query(&Query::RunsById(runs.clone())).await?.into_vec()?;
                self.lock(existing.iter().map(|row| row.run).collect()).await
            }
            // The run is locked, so the items after its committed `inbox_last` are the caller's own.
            Load::Items { pending, ids } => {
                let runs: Vec<RunId> = pending.iter().chain(ids.iter().map(|(run, _)| run)).copied().collect();
                let committed: Vec<RunRow> = self.query_committed(&Query::RunsById(runs)).await?.into_vec()?;
                let mut items: Vec<(RunId, LoadedItem)> = self.load_own(load).await?.into_vec()?;
                items.retain(|(run, item)| {
                    let is_committed = committed.iter().any(|row| row.run == *run && item.number <= row.inbox_last);
                    !is_committed
                });
                items.extend(self.committed(load).await?.into_vec::<(RunId, LoadedItem)>()?);
                Ok(items.into())
            }
            // Prefer committed rows. If there are none, this transaction may have written them itself.
            Load::RunsByKey(_) | Load::Reviews(_) | Load::JournalEnds(_) => match self.committed(load).await? {
                rows if !rows.is_empty() => Ok(rows),
                _ if let Load::RunsByKey(keys) = load => Ok(self.created(keys).await?.into()),
                _ => self.load_own(load).await,
            },
            other => Err(unsupported(other).into()),
        }
    }

    async fn query(&mut self, query: &Query) -> Result<Rows, Fault> {
        let committed = self.query_committed(query).await?;
        match query {
            // Both connections may return the same run. Keep the row with more inbox items, which is the caller's if it
            // has sent the run something, and otherwise the committed one.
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

    async fn key_registers(&mut self, names: &[String]) -> Result<Vec<(String, String)>, Fault> {
        let names = &names.to_vec();
        let read = work!(pipeline, [names] Tx::new(pipeline, None).key_registers(&names).await);
        self.store.sessions().run(WorkKind::Lookups, read).await
    }

    async fn store(&mut self, changes: Changes) -> Result<(), Fault> {
        // After an error, a step is rolled back, but a caller may still commit. A caller's write therefore gets a
        // savepoint, so that a failure leaves no part of it behind.
        if self.step.is_some() {
            self.made_due |= self.locked_at.is_some_and(|now| changes.earliest_due(now).is_some());
            return self.write(changes).await;
        }
        MySqlTransactionManager::begin(self.connection, None).await?;
        let mut savepoint = Savepoint { connection: self.connection, is_open: true };
        if let Err(fault) = SharedTx::of_caller(self.store, savepoint.connection).write(changes).await {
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
        let mut pipeline = self.pipeline();
        let applied = Tx::new(&mut pipeline, None).apply(mutation).await?;
        pipeline.flush().await.map(|_| applied)
    }
}
