//! The in-memory backend and store, for tests and simulations.

mod claims;
mod mutations;
mod queries;

use crate::audit::AuditEntry;
use crate::backend::{
    Assignment, Backend, Job, JobOutput, Kernel, Load, Mutation, Operation, Outcome, Query, Rows, Transaction, execute,
    run_blocking,
};
use crate::working::Changes;
use crate::working::table::RunTable;
use crate::{
    BatchRow, Claim, Claimed, Clock, DefinitionRow, Lease, Pace, PausedRow, Refused, RunUpdates, ScheduleRow,
    StoreError, StoreFuture, SystemClock, WorkerId, WorkerRow,
};
use saga_model::run::{RunId, Timestamp};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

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
    pub fn new() -> MemoryStore {
        MemoryStore::with_clock(SystemClock)
    }

    /// Creates an empty store that uses this clock.
    pub fn with_clock(clock: impl Clock) -> MemoryStore {
        MemoryStore { kernel: Kernel::new(MemoryBackend::new(clock)) }
    }

    /// Returns an independent copy with another clock, for model checkers that explore every continuation.
    pub fn fork(&self, clock: impl Clock) -> MemoryStore {
        let tables = self.kernel.backend().tables.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let backend = MemoryBackend { tables: Arc::new(Mutex::new(tables)), ..MemoryBackend::new(clock) };
        MemoryStore { kernel: Kernel::new(backend) }
    }
}

/// The backend of [`MemoryStore`], and the smallest example of a [`Backend`]. One mutex replaces all locks.
#[derive(Debug, Clone)]
pub struct MemoryBackend {
    tables: Arc<Mutex<Tables>>,
    clock: Arc<dyn Clock>,
    jumps: Arc<Pace>,
    updates: RunUpdates,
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
        let (tables, jumps, updates) = Default::default();
        MemoryBackend { tables, clock: Arc::new(clock), jumps, updates }
    }

    /// Runs `work` immediately, and returns a future that is ready.
    fn with<T: Send + 'static>(&self, work: impl FnOnce(&mut Tx<'_>) -> Result<T, StoreError>) -> StoreFuture<'_, T> {
        let tables = &mut self.tables.lock().unwrap_or_else(PoisonError::into_inner);
        Box::pin(std::future::ready(work(&mut Tx { tables, now: self.clock.reading() })))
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
        self.with(|tx| Ok(tx.tables.apply(mutation, tx.now)))
    }

    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
        self.with(|tx| run_blocking(job.run(tx)).map(Ok))
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        self.with(|tx| tx.tables.claim(&claim, tx.now, self.jumps.judged(tx.now, self.clock.steady(), claim.lease)))
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        self.with(|tx| Ok(tx.tables.renew(worker, tx.now.plus(lease))))
    }

    fn commit(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        self.with(|tx| {
            let mut results = Vec::with_capacity(operations.len());
            for operation in operations {
                match operation.into_self_contained_write() {
                    // The fast path: the table is a working set that is always fully loaded.
                    Ok(write) => results.push(tx.tables.runs.write(write, tx.now).map(Outcome::Written)),
                    Err(operation) => results.extend(run_blocking(execute(tx, &[operation]))?),
                }
            }
            Ok(results)
        })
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

    async fn store(&mut self, changes: Changes) -> Result<(), StoreError> {
        self.tables.store(changes);
        Ok(())
    }

    async fn apply(&mut self, mutation: &Mutation) -> Result<bool, StoreError> {
        Ok(self.tables.apply(mutation.clone(), self.now))
    }
}
