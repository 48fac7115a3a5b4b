//! Loads the runs that the worker has leased, and spawns their drivers.

use super::parked::ParkedRuns;
use super::{Worker, drive_run};
use crate::driver::RunDriver;
use crate::runtime::leases::{HeldLease, LeaseGuard};
use crate::runtime::shared::Shared;
use crate::runtime::slots::{Holder, Slot, SlotRequest};
use crate::storage::codec::LoadError;
use crate::telemetry::metrics::count_store_error;
use saga_model::decide::CRASH_LIMIT;
use saga_model::journal::Reason;
use saga_model::run::Timestamp;
use saga_store::{Claimed, RunRow, StoredEntry, WorkerId};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a newly leased run waits for its previous driver to park, before it reads its journal instead.
const PARKING_TIME: Duration = Duration::from_millis(500);

/// A newly leased run, with the resources to resume it.
pub(super) struct LeasedRun {
    row: RunRow,
    lease: Arc<HeldLease>,
    /// The worker that has lost the run, and the end of its lease.
    previous_lease: Option<(WorkerId, Timestamp)>,
    guard: LeaseGuard,
    slot: SlotRequest,
    /// The parked driver, if it is still cached.
    cached: Option<Box<RunDriver>>,
    /// Completes when the run's previous driver has parked, if that driver was still active when the run was leased again.
    parking: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    /// The first entries of the journal, if they are known.
    prefix: Vec<StoredEntry>,
}

impl LeasedRun {
    /// Registers the lease. `slot` is a slot that was reserved for the run.
    pub(super) fn of(
        Worker { shared, parked }: &Worker,
        claimed: Claimed,
        requested_at: Instant,
        slot: Option<Slot>,
    ) -> LeasedRun {
        shared.claims.record(&claimed);
        shared.clock.observe(claimed.at);
        let previous_lease = claimed.lost_by.map(|worker| (worker, claimed.due));
        let row = claimed.row;
        // A run can be leased again before its driver has seen the result of its release.
        let parking = if shared.profile.awaits_parking_drivers { shared.leases.released(row.run) } else { None };
        let parking = parking.map(|parking| Box::pin(parking) as _);
        let lease = shared.leases.add(row.run, row.fence, row.inbox_last, requested_at, shared.settings.lease);
        lease.confirm();
        let guard = shared.leases.guard(row.run, &lease);
        let holder = Holder::claimed(&row.definition.saga, &row.tenant);
        let slot = match slot {
            Some(slot) => slot.assign(holder),
            None => shared.slots.acquire(holder),
        };
        let cached = take_parked(shared, parked, &row);
        LeasedRun { row, lease, previous_lease, guard, slot, cached, parking, prefix: Vec::new() }
    }

    pub(super) fn with_prefix(self, prefix: Vec<StoredEntry>) -> LeasedRun {
        LeasedRun { prefix, ..self }
    }

    /// Returns `false` if the run's driver is cached or is about to be, or its journal came with the claim.
    fn needs_journal(&self) -> bool {
        self.cached.is_none() && self.parking.is_none() && (self.prefix.len() as u64) < self.row.length
    }
}

/// Returns the run's cached driver, unless it has entries that the store lacks.
fn take_parked(shared: &Shared, parked: &ParkedRuns, row: &RunRow) -> Option<Box<RunDriver>> {
    let cached = parked.take(row.run)?;
    if cached.last_commit().length > row.length {
        shared.losses.suspect(cached.last_commit());
    }
    if cached.is_prefix_of(row) { Some(cached) } else { None }
}

/// The maximum number of journals in one batched read. `PREFIX_LEN` limits the entries per journal.
const READ_BATCH: usize = 64;
const PREFIX_LEN: u32 = 64;

/// Returns whether the run's previous worker was lost before the run made progress.
fn is_stuck(row: &RunRow) -> bool {
    // Creating a run counts as its first claim, so fence 2 is the first takeover. If the journal has more than its
    // start entry, the run made progress with the worker that created it.
    let was_with_creator = row.fence == 2 && row.length > 1;
    row.claims > 1 && !was_with_creator
}

/// Resumes the runs of one [`Store::claim`](saga_store::Store::claim). Their journals are read in batches, because there are many after a restart.
pub(super) async fn resume_leased(worker: Worker, mut leased_runs: Vec<LeasedRun>) {
    let shared = &worker.shared;
    let spawn = |run| drop(tokio::spawn(load_and_drive(worker.clone(), run)));
    let mut stuck: Vec<LeasedRun> = leased_runs.extract_if(.., |run| is_stuck(&run.row)).collect();
    leased_runs.extract_if(.., |run| !run.needs_journal()).for_each(spawn);
    while !leased_runs.is_empty() {
        let mut next: Vec<LeasedRun> = leased_runs.drain(..leased_runs.len().min(READ_BATCH)).collect();
        if next.len() > 1 {
            let journals = shared.store.journals(next.iter().map(|run| run.row.run).collect(), PREFIX_LEN);
            // If the batch is slow or fails, each driver reads its own journal.
            let journals = tokio::time::timeout(shared.settings.renew, journals).await;
            for (run, journal) in next.iter_mut().zip(journals.into_iter().flatten().flatten()) {
                run.prefix = journal;
            }
        }
        next.into_iter().for_each(spawn);
    }
    // One of these runs may be crashing its workers. Start them one at a time in random order, so that a healthy run
    // makes progress whenever it starts before the culprit.
    stuck.sort_by_cached_key(|run| (run.row.claims, shared.random.jitter().to_bits()));
    for run in stuck {
        let lease = run.lease.clone();
        let task = tokio::spawn(load_and_drive(worker.clone(), run));
        tokio::select! {
            () = lease.wrote.notified() => {}
            _ = task => {}
            () = tokio::time::sleep(shared.settings.renew) => {}
        }
    }
}

pub(super) async fn load_and_drive(worker: Worker, run: LeasedRun) {
    let shared = &worker.shared;
    let is_limited = shared.settings.tenants.of(&run.row.tenant).is_some();
    let start_key = run.row.key.clone();
    // Boxed, so that the state of loading is freed while the run executes.
    if let Some((driver, guard)) = Box::pin(load(&worker, run)).await {
        drive_run(&worker, driver, start_key).await;
        drop(guard);
    }
    if is_limited {
        // The tenant may have capacity for another run.
        shared.due.notify_one();
    }
}

/// Acquires a slot and loads the run. Returns `None` if the run was quarantined or could not be read.
async fn load(Worker { shared, parked }: &Worker, run: LeasedRun) -> Option<(Box<RunDriver>, LeaseGuard)> {
    let LeasedRun { row, lease, previous_lease, guard, slot, mut cached, parking, prefix } = run;
    if cached.is_none()
        && let Some(parking) = parking
        && tokio::time::timeout(PARKING_TIME, parking).await.is_ok()
    {
        cached = take_parked(shared, parked, &row);
    }
    // If other runs took the free slots first, keep the lease and wait for the next one.
    slot.await.into_iter().for_each(|slot| lease.hold_slot(slot));
    let loaded = match (shared.registry.get(&row.definition), cached) {
        (None, _) => {
            let cause = format!("this worker has not registered {} v{}", row.definition.saga, row.definition.version);
            Err((Reason::DefinitionMissing, cause))
        }
        _ if row.claims > CRASH_LIMIT => {
            let cause = format!("claimed {} times without any progress: the worker was lost each time", row.claims);
            Err((Reason::CrashLoop, cause))
        }
        (Some(registered), cached) => {
            let loading = async {
                shared.losses.verify_after_pause().await?;
                // If the store has lost commits, another worker may have written other entries in place of the cached
                // ones. A cached driver is therefore reused only if its last commit is later than the lost period.
                // Without a recovery, `lost` is `None`, which is less than any `Some`.
                let lost = shared.losses.recovery().map(|recovery| recovery.lost.until);
                let mut driver = match cached.filter(|cached| Some(cached.last_commit().at) > lost) {
                    Some(cached) => cached.reclaim(shared, &row, lease).await?,
                    None => Box::new(RunDriver::load(shared, registered, &row, lease, prefix).await?),
                };
                driver.note_quarantine(&row);
                driver.note_previous_lease(shared, previous_lease).await?;
                driver.note_raised_timeouts(shared).await?;
                driver.note_lost_key_forms(shared).await?;
                driver.note_lost_reports(shared).await?;
                Ok(driver)
            };
            let loaded = loading.await;
            if let Err(LoadError::Store(error)) = &loaded {
                count_store_error("read");
                warn_of_outage!(shared.warnings, run = %row.run, %error, "could not read the run; releasing its lease");
                return None;
            }
            loaded.map_err(|error| (Reason::JournalBroken, error.to_string()))
        }
    };
    match loaded {
        Ok(driver) => Some((driver, guard)),
        Err((reason, cause)) => {
            shared.quarantine(row.run, Some(row.fence), reason, cause).await;
            None
        }
    }
}
