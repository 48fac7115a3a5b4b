//! The in-memory backend and store, for tests and simulations.

mod claims;
mod idle;
mod mutations;
mod queries;

use crate::audit::AuditEntry;
use crate::backend::backlog::Backlog;
use crate::backend::{
    Assignment, Backend, Job, JobOutput, Kernel, Load, Mutation, Operation, Outcome, Query, Rows, Transaction, execute,
    run_blocking,
};
use crate::start_keys::KEY_POLICY_REGISTER;
use crate::working::Changes;
use crate::working::table::RunTable;
use crate::{
    BatchRow, Claim, Claimed, Clock, DefinitionRow, Lease, Pace, PausedRow, Refused, RunUpdates, ScheduleRow,
    StoreError, StoreFuture, SystemClock, VirtualClock, WorkerId, WorkerRow, Write, is_time_paused,
};
use saga_model::run::{RunId, Timestamp};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

/// A store in memory. Clones share their data.
#[derive(Debug, Clone)]
pub struct MemoryStore {
    kernel: Kernel<MemoryBackend>,
}

crate::impl_store!(MemoryStore, kernel);

impl Default for MemoryStore {
    fn default() -> Self {
        MemoryStore::new()
    }
}

impl MemoryStore {
    /// Creates an empty store that uses the system clock.
    ///
    /// If tokio's time is paused, as with `#[tokio::test(start_paused = true)]`, the store's clock starts at the system
    /// time and then follows the runtime, so that waits are skipped.
    pub fn new() -> MemoryStore {
        if is_time_paused() {
            MemoryStore::with_clock(VirtualClock::starting_at(SystemClock.now()))
        } else {
            MemoryStore::with_clock(SystemClock)
        }
    }

    /// Creates an empty store that uses this clock.
    pub fn with_clock(clock: impl Clock) -> MemoryStore {
        MemoryStore { kernel: Kernel::new(MemoryBackend::new(clock)) }
    }

    /// Returns an independent copy with another clock, for model checkers that explore every continuation.
    pub fn fork(&self, clock: impl Clock) -> MemoryStore {
        let mut tables = self.kernel.backend().tables.lock().unwrap_or_else(PoisonError::into_inner).clone();
        tables.idle_workers.clear();
        let backend = MemoryBackend { tables: Arc::new(Mutex::new(tables)), ..MemoryBackend::new(clock) };
        MemoryStore { kernel: Kernel::new(backend) }
    }

    /// Replaces all data with that of a [fork](MemoryStore::fork), as the restore of a backup does.
    #[doc(hidden)]
    pub fn reset_to(&self, backup: &MemoryStore) {
        let tables = backup.kernel.backend().lock().0.clone();
        *self.kernel.backend().lock().0 = tables;
        self.kernel.backend().written.notify_waiters();
    }

    /// Returns a future that completes when the store is written to or has due work. Until then, the worker need not
    /// poll or renew: it stays listed as live. The worker must hold no leases.
    ///
    /// Returns `None` unless the clock is virtual, and nothing was written or became due during the last `quiet`.
    #[doc(hidden)]
    pub fn idle<'a>(
        &'a self,
        worker: &WorkerId,
        lease: Duration,
        quiet: Duration,
    ) -> Option<impl Future<Output = ()> + use<'a>> {
        self.kernel.backend().idle(worker, lease, quiet).map(idle::IdleWorker::wait)
    }
}

/// The backend of [`MemoryStore`], and the smallest example of a [`Backend`]. One mutex replaces all locks.
#[derive(Debug, Clone)]
pub struct MemoryBackend {
    tables: Arc<Mutex<Tables>>,
    clock: Arc<dyn Clock>,
    jumps: Arc<Pace>,
    backlog: Backlog,
    updates: RunUpdates,
    /// Wakes the idle workers after a write.
    written: Arc<Notify>,
}

#[derive(Debug, Clone, Default)]
struct Tables {
    runs: RunTable,
    /// Each worker, and whether it has left.
    workers: BTreeMap<String, (WorkerRow, bool)>,
    descriptions: BTreeMap<(String, u32, u64), (DefinitionRow, String)>,
    assignments: BTreeMap<(RunId, u32), Assignment>,
    audit: Vec<AuditEntry>,
    pauses: BTreeMap<(String, u32), PausedRow>,
    batches: Vec<BatchRow>,
    schedules: BTreeMap<String, ScheduleRow>,
    registers: BTreeMap<String, String>,
    /// The time of the last write, other than a claim or a renewal.
    changed: Option<Timestamp>,
    /// The lease duration of each idle worker.
    idle_workers: BTreeMap<String, Duration>,
}

fn description_key(definition: &DefinitionRow) -> (String, u32, u64) {
    (definition.saga.clone(), definition.version, definition.fingerprint.0)
}

/// Exclusive access to the tables at one instant. Writes cannot fail, so it needs no rollback.
struct Tx<'a> {
    tables: &'a mut Tables,
    now: Timestamp,
}

impl MemoryBackend {
    /// Creates an empty backend that uses this clock.
    pub fn new(clock: impl Clock) -> MemoryBackend {
        MemoryBackend {
            tables: Arc::default(),
            clock: Arc::new(clock),
            jumps: Arc::default(),
            backlog: Backlog::default(),
            updates: RunUpdates::default(),
            written: Arc::default(),
        }
    }

    /// Locks the tables, and reads the clock.
    fn lock(&self) -> (MutexGuard<'_, Tables>, Timestamp) {
        let mut tables = self.tables.lock().unwrap_or_else(PoisonError::into_inner);
        let now = self.clock.reading();
        tables.renew_idle_workers(now);
        (tables, now)
    }

    /// Runs `work` immediately, and returns a future that is ready.
    fn with<T: Send + 'static>(&self, work: impl FnOnce(&mut Tx<'_>) -> Result<T, StoreError>) -> StoreFuture<'_, T> {
        let (mut tables, now) = self.lock();
        Box::pin(std::future::ready(work(&mut Tx { tables: &mut tables, now })))
    }

    /// Like [`MemoryBackend::with`], for work that may give a worker something to do.
    fn write<T: Send + 'static>(&self, work: impl FnOnce(&mut Tx<'_>) -> Result<T, StoreError>) -> StoreFuture<'_, T> {
        self.with(|tx| {
            self.note_change(tx.tables, tx.now);
            work(tx)
        })
    }
}

impl Backend for MemoryBackend {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        self.with(|tx| Ok(tx.now))
    }

    fn query(&self, query: Query) -> StoreFuture<'_, Rows> {
        self.with(|tx| {
            let now = match query {
                Query::Orphans { grace, .. } => self.jumps.judged(tx.now, self.clock.steady(), grace),
                _ => tx.now,
            };
            Ok(tx.tables.query(&query, now))
        })
    }

    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool> {
        self.write(|tx| Ok(tx.tables.apply(mutation, tx.now)))
    }

    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
        self.write(|tx| run_blocking(job.run(tx)).map(Ok))
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        self.with(|tx| {
            let lease_time = self.jumps.judged(tx.now, self.clock.steady(), claim.lease);
            tx.tables.claim(&self.backlog, &claim, tx.now, lease_time)
        })
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        self.with(|tx| Ok(tx.tables.renew(worker, tx.now.plus(lease))))
    }

    fn commit(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        self.write(|tx| {
            let mut results = Vec::with_capacity(operations.len());
            for operation in operations {
                match operation.into_self_contained_write() {
                    Ok(write @ Write::Create(_)) if tx.tables.registers.contains_key(KEY_POLICY_REGISTER) => {
                        results.extend(run_blocking(execute(tx, &[Operation::from(write)]))?);
                    }
                    // The fast path: the table is a working set that is always fully loaded.
                    Ok(write) => results.push(tx.tables.runs.write(write, tx.now).map(Outcome::Written)),
                    Err(operation) => results.extend(run_blocking(execute(tx, &[operation]))?),
                }
            }
            Ok(results)
        })
    }

    fn enforces_key_policy(&self) -> bool {
        true
    }

    fn updates(&self) -> Option<RunUpdates> {
        Some(self.updates.clone())
    }

    fn publish(&self, runs: &[RunId]) {
        self.updates.tell(runs);
    }
}

impl Transaction for Tx<'_> {
    type Error = StoreError;

    async fn now(&mut self) -> Result<Timestamp, StoreError> {
        Ok(self.now)
    }

    async fn load(&mut self, load: &Load) -> Result<Rows, StoreError> {
        Ok(self.tables.load(load, self.now))
    }

    async fn query(&mut self, query: &Query) -> Result<Rows, StoreError> {
        Ok(self.tables.query(query, self.now))
    }

    async fn key_registers(&mut self, names: &[String]) -> Result<Vec<(String, String)>, StoreError> {
        Ok(names.iter().filter_map(|name| Some((name.clone(), self.tables.registers.get(name)?.clone()))).collect())
    }

    async fn store(&mut self, changes: Changes) -> Result<(), StoreError> {
        self.tables.store(changes);
        Ok(())
    }

    async fn apply(&mut self, mutation: &Mutation) -> Result<bool, StoreError> {
        Ok(self.tables.apply(mutation.clone(), self.now))
    }
}
