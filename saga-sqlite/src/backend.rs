//! The SQLite backend: writes go to the writer thread, and reads to the reader connections.

use crate::fast_path::FastPath;
use crate::fault::{Fault, split_refusal};
use crate::options::Location;
use crate::readers::Readers;
use crate::takeover::Takeover;
use crate::updates::SharedUpdates;
use crate::writer::{Priority, Savepoints, Writer, atomically};
use crate::{claim, load, mutation, orphans, query, wal, write_back};
use rusqlite::Connection;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::backlog::Backlog;
use saga_store::backend::{
    Backend, Job, JobOutput, Load, Mutation, Operation, Outcome, Query, Rows, Transaction, TypedQuery, execute,
    run_blocking,
};
use saga_store::working::Changes;
use saga_store::{Claim, Claimed, Clock, Lease, Pace, Refused, RunUpdates, StoreFuture, Wakeups, WorkerId};
use std::future::ready;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone)]
pub(crate) struct SqliteBackend {
    pub(crate) location: Location,
    /// Set if the file system may be unsafe.
    pub(crate) location_warning: Option<String>,
    pub(crate) writer: Writer,
    pub(crate) readers: Readers,
    pub(crate) clock: Arc<dyn Clock>,
    /// Detects forward jumps of the clock, which would otherwise expire all leases at once.
    pub(crate) jumps: Arc<Pace>,
    pub(crate) backlog: Backlog,
    pub(crate) takeover: Arc<Takeover>,
    pub(crate) updates: Arc<SharedUpdates>,
}

impl SqliteBackend {
    /// Runs `work` on the writer thread, and passes it a time that was read while holding the write lock.
    pub(crate) fn write<T: Send + 'static>(
        &self,
        priority: Priority,
        work: impl Fn(&Connection, Timestamp) -> Result<T, Fault> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        self.write_in_parts(priority, move |connection, now, _| work(connection, now))
    }

    /// Like [`SqliteBackend::write`], for work whose parts can fail independently.
    pub(crate) fn write_in_parts<T: Send + 'static>(
        &self,
        priority: Priority,
        work: impl Fn(&Connection, Timestamp, Savepoints) -> Result<T, Fault> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        let clock = Arc::clone(&self.clock);
        Box::pin(
            self.writer.perform(priority, move |connection, savepoints| work(connection, clock.reading(), savepoints)),
        )
    }

    /// Like [`SqliteBackend::write_in_parts`], and wakes idle workers if the commit has made runs due.
    fn write_and_notify<T: Send + 'static>(
        &self,
        work: impl Fn(&mut Tx<'_>, Savepoints) -> Result<T, Fault> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        let written = self.write_in_parts(Priority::Normal, move |connection, now, savepoints| {
            let mut tx = Tx::new(connection, now);
            let value = work(&mut tx, savepoints)?;
            Ok((value, tx.made_due))
        });
        Box::pin(async move {
            let (value, made_due) = written.await?;
            if made_due {
                self.updates.notify_due();
            }
            Ok(value)
        })
    }

    pub(crate) fn read<T: Send + 'static>(
        &self,
        work: impl Fn(&Connection) -> Result<T, Fault> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        Box::pin(self.readers.read(work))
    }
}

impl Backend for SqliteBackend {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        Box::pin(ready(Ok(self.clock.reading())))
    }

    fn query(&self, query: Query) -> StoreFuture<'_, Rows> {
        let now = self.clock.reading();
        match query.typed() {
            TypedQuery::Trouble { reply } => Box::pin(ready(Ok(reply.none()))),
            TypedQuery::Warnings { reply } => {
                let warnings = self.location_warning.iter().cloned().chain(wal::warning(&self.location));
                Box::pin(ready(Ok(reply.with(warnings))))
            }
            TypedQuery::Orphans { grace: &grace, limit: &limit, reply } => {
                let before = self.jumps.judged(now, self.clock.steady(), grace).minus(grace);
                let orphans = self.read(move |connection| orphans::find(connection, before, limit as usize));
                Box::pin(async move { Ok(reply.with(orphans.await?)) })
            }
            _ => self.read(move |connection| query::query(connection, &query, now)),
        }
    }

    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool> {
        let takeover = Arc::clone(&self.takeover);
        self.write_and_notify(move |tx, _| {
            tx.made_due = matches!(mutation, Mutation::ReleaseWorker(_));
            let applied = mutation::apply(tx.connection, &mutation, tx.now)?;
            takeover.after(tx.connection, &mutation)?;
            Ok(applied)
        })
    }

    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
        self.write_and_notify(move |tx, savepoints| {
            split_refusal(atomically(tx.connection, savepoints, || run_blocking(job.run(tx)))?)
        })
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        let jumps = Arc::clone(&self.jumps);
        let steady = self.clock.steady();
        let takeover = Arc::clone(&self.takeover);
        let backlog = self.backlog.clone();
        self.write(Priority::Normal, move |connection, now| {
            let lease_time = jumps.judged(now, steady, claim.lease);
            let dead = takeover.dead_leases(connection, &claim, now)?;
            claim::claim(connection, &backlog, &claim, dead, now, lease_time)
        })
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        let worker = worker.clone();
        self.write(Priority::High, move |connection, now| mutation::renew(connection, &worker, now.plus(lease)))
    }

    fn commit(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        Box::pin(async move {
            // Keep a reference until the job is done, so that this task frees the operations, not the writer thread.
            let operations = Arc::new(operations);
            let shared = Arc::clone(&operations);
            self.write_and_notify(move |tx, savepoints| tx.commit_batch(&shared, savepoints)).await
        })
    }

    fn enforces_key_policy(&self) -> bool {
        true
    }

    fn updates(&self) -> Option<RunUpdates> {
        self.updates.channel()
    }

    fn wakeups(&self) -> Option<&Wakeups> {
        Some(self.updates.wakeups())
    }

    fn publish(&self, runs: &[RunId]) {
        self.updates.publish(runs);
    }

    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(self.updates.wait_for_due())
    }

    fn takes_over_early(&self) -> bool {
        true
    }

    fn has_one_writer(&self) -> bool {
        true
    }
}

/// A transaction that holds SQLite's only write lock, so it needs no row locks.
pub(crate) struct Tx<'c> {
    connection: &'c Connection,
    now: Timestamp,
    /// Whether it has left a run due and unleased.
    made_due: bool,
}

impl<'c> Tx<'c> {
    pub(crate) fn new(connection: &'c Connection, now: Timestamp) -> Tx<'c> {
        Tx { connection, now, made_due: false }
    }

    /// Applies operations in order, each one atomically. After an error, the caller must roll back.
    pub(crate) fn commit_batch(
        &mut self,
        operations: &[Operation],
        savepoints: Savepoints,
    ) -> Result<Vec<Result<Outcome, Refused>>, Fault> {
        let connection = self.connection;
        let mut results = Vec::with_capacity(operations.len());
        let mut fast_path = FastPath::new(connection);
        for operation in operations {
            let work = || match fast_path.write(operation, self.now)? {
                Some(written) => {
                    self.made_due |= operation.leaves_a_run_due();
                    Ok(Outcome::Written(written))
                }
                None => self.execute_one(operation),
            };
            results.push(split_refusal(atomically(connection, savepoints, work)?)?);
        }
        Ok(results)
    }

    /// Applies one operation through the kernel. Call it within [`atomically`].
    pub(crate) fn execute_one(&mut self, operation: &Operation) -> Result<Outcome, Fault> {
        let result = run_blocking(execute(self, &[operation]))?.pop();
        Ok(result.unwrap_or(Ok(Outcome::Done))?)
    }
}

impl Transaction for Tx<'_> {
    type Error = Fault;

    async fn now(&mut self) -> Result<Timestamp, Fault> {
        Ok(self.now)
    }

    async fn load(&mut self, load: &Load) -> Result<Rows, Fault> {
        load::load(self.connection, load, self.now)
    }

    async fn query(&mut self, query: &Query) -> Result<Rows, Fault> {
        query::query(self.connection, query, self.now)
    }

    async fn key_registers(&mut self, names: &[String]) -> Result<Vec<(String, String)>, Fault> {
        load::registers(self.connection, names)
    }

    async fn store(&mut self, changes: Changes) -> Result<(), Fault> {
        self.made_due |= changes.earliest_due(self.now).is_some();
        write_back::write_back(self.connection, changes)
    }

    async fn apply(&mut self, mutation: &Mutation) -> Result<bool, Fault> {
        mutation::apply(self.connection, mutation, self.now)
    }
}
