//! Claims due runs, and spawns their drivers.

use super::{Worker, drive_run, with_lease_timeout};
use crate::driver::RunDriver;
use crate::runtime::leases::{HeldLease, LeaseGuard};
use crate::runtime::paused_time::ClockMonitor;
use crate::runtime::shared::Shared;
use crate::runtime::vitals::Request;
use crate::storage::codec::LoadError;
use crate::telemetry::metrics::count_store_error;
use saga_model::contract::duration::LONGEST;
use saga_model::decide::CRASH_LIMIT;
use saga_model::journal::Reason;
use saga_store::{Claim, Claimed, RunRow, StoredEntry, limits};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;

/// The name of the task in health reports.
pub(super) const TASK: &str = "claim";

/// The most runs in one claim.
const MAX_CLAIM: usize = limits::LONGEST_BATCH as usize;

/// A worker shrinks its claims to give newly started runs priority. After such a claim, it pauses for this multiple of
/// the time that the claim took, to reduce load on the store.
const PAUSE_FACTOR: u32 = 3;
const MAX_PAUSE: Duration = Duration::from_millis(20);

/// Newly started runs lose their priority once a due run is this late. Otherwise a steady stream of new runs could grow
/// the backlog without bound.
const MAX_DELAY: Duration = Duration::from_secs(10);

/// Claims due runs until a stop is requested.
pub(crate) async fn claim_loop(worker: Worker) {
    let shared = &worker.shared;
    let definitions = shared.registry.rows();
    // The tenant that was served last.
    let mut after = String::new();
    let mut clocks = ClockMonitor::new();
    let mut is_behind = false;
    loop {
        if !shared.random.is_simulated() {
            clocks.catch_up(&*shared.store, &shared.paused_time, shared.settings.poll).await;
        }
        // Wait for free slots without acquiring them. Otherwise a run that is started on this worker meanwhile would
        // find no slot, and would have to wait for a claim.
        let free = loop {
            shared.vitals.beat(TASK);
            match if shared.can_renew() { shared.slots.available_for_claims() } else { 0 } {
                0 => tokio::select! {
                    biased;
                    () = shared.stop_requested() => return,
                    () = shared.leases.freed.notified() => {}
                    // A failed start frees its slot without a notification.
                    () = tokio::time::sleep(shared.settings.poll) => {}
                },
                free => break free.min(MAX_CLAIM),
            }
            // Without further claims, nothing would show that the store has recovered.
            shared.vitals.forget_error(Request::Claim);
        };
        let limit = if is_behind { free } else { shared.slots.claim_size(free) };
        if shared.is_stopping() {
            return;
        }
        // Subscribe before the claim, so that a change during it is not missed.
        let changed = shared.store.changed();
        let requested_at = Instant::now();
        let claim = Claim {
            worker: shared.worker.clone(),
            lease: shared.settings.lease,
            limit: u32::try_from(limit).unwrap_or(1),
            definitions: definitions.iter().filter(|definition| !shared.paused.has(definition)).cloned().collect(),
            after: after.clone(),
            limits: shared.settings.tenants.clone(),
        };
        let claimed = with_lease_timeout(shared, shared.store.claim(claim)).await;
        shared.vitals.observe(Request::Claim, &claimed);
        let claimed = claimed.unwrap_or_else(|error| {
            warn!(%error, "could not claim runs; the worker tries again");
            Vec::new()
        });
        let full = claimed.len() == limit;
        is_behind = claimed.iter().any(|claimed| claimed.due.plus(MAX_DELAY) < claimed.at);
        after = last_served(&claimed).unwrap_or(after);
        let claimed_runs: Vec<ClaimedRun> =
            claimed.into_iter().map(|claimed| ClaimedRun::of(&worker, claimed, requested_at)).collect();
        if !claimed_runs.is_empty() {
            tokio::spawn(resume_claimed(worker.clone(), claimed_runs));
        }
        if !full {
            // Jitter keeps the workers of one store from polling in lockstep.
            let poll = match shared.random.is_simulated() {
                true => LONGEST,
                false => {
                    let poll = shared.settings.poll.mul_f64(0.75 + 0.5 * shared.random.jitter());
                    shared.paused_time.adjust(poll, shared.clock.now())
                }
            };
            tokio::select! {
                biased;
                () = shared.paused_time.sleep(poll) => {}
                () = shared.due.notified() => {}
                () = shared.paused_time.due_changed(), if !shared.random.is_simulated() => {}
                () = changed => {}
                () = shared.stop_requested() => return,
            }
        } else if limit < free {
            tokio::time::sleep((requested_at.elapsed() * PAUSE_FACTOR).min(MAX_PAUSE)).await;
        }
    }
}

/// Returns the last tenant of a claim's first round-robin pass.
fn last_served(claimed: &[Claimed]) -> Option<String> {
    let mut served = BTreeSet::new();
    claimed.iter().map(|claimed| &claimed.row.tenant).take_while(|tenant| served.insert(*tenant)).last().cloned()
}

/// A claimed run, with the resources to resume it.
struct ClaimedRun {
    row: RunRow,
    lease: Arc<HeldLease>,
    guard: LeaseGuard,
    slot: Option<OwnedSemaphorePermit>,
    /// The parked driver, if it is still cached.
    cached: Option<Box<RunDriver>>,
    /// The first entries of the journal, if they were read in a batch.
    prefix: Vec<StoredEntry>,
}

impl ClaimedRun {
    fn of(Worker { shared, parked }: &Worker, claimed: Claimed, requested_at: Instant) -> ClaimedRun {
        shared.claims.record(&claimed);
        shared.clock.observe(claimed.at);
        let row = claimed.row;
        let lease = shared.leases.add(row.run, row.fence, row.inbox_last, requested_at, shared.settings.lease);
        lease.confirm();
        let guard = shared.leases.guard(row.run, &lease);
        let slot = shared.slots.slot();
        let cached = parked.take(row.run).filter(|cached| cached.is_prefix_of(&row));
        ClaimedRun { row, lease, guard, slot, cached, prefix: Vec::new() }
    }
}

/// The maximum number of journals in one batched read. `PREFIX_LEN` limits the entries per journal.
const READ_BATCH: usize = 64;
const PREFIX_LEN: u32 = 64;

/// Returns whether the run's previous worker was lost before the run made progress.
fn is_stuck(row: &RunRow) -> bool {
    // Creating a run counts as its first claim. If only the creating worker was lost, and the run had reached its
    // first step, the run made progress and is not stuck.
    let was_with_creator = row.fence == 2 && row.length > 1;
    row.claims > 1 && !was_with_creator
}

/// Resumes the runs of a claim. Their journals are read in batches, because there are many after a restart.
async fn resume_claimed(worker: Worker, mut claimed_runs: Vec<ClaimedRun>) {
    let shared = &worker.shared;
    let spawn = |run| drop(tokio::spawn(load_and_drive(worker.clone(), run)));
    let mut stuck: Vec<ClaimedRun> = claimed_runs.extract_if(.., |run| is_stuck(&run.row)).collect();
    claimed_runs.extract_if(.., |run| run.cached.is_some()).for_each(spawn);
    while !claimed_runs.is_empty() {
        let mut next: Vec<ClaimedRun> = claimed_runs.drain(..claimed_runs.len().min(READ_BATCH)).collect();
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
    stuck.sort_by_cached_key(|run| (run.row.claims, uuid::Uuid::new_v4()));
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

async fn load_and_drive(worker: Worker, run: ClaimedRun) {
    let shared = &worker.shared;
    let is_limited = shared.settings.tenants.of(&run.row.tenant).is_some();
    let key = run.row.key.clone();
    // Boxed, so that the state of loading is freed while the run executes.
    if let Some((driver, guard)) = Box::pin(load(shared, run)).await {
        drive_run(&worker, driver, key).await;
        drop(guard);
    }
    if is_limited {
        // The tenant may have capacity for another run.
        shared.due.notify_one();
    }
}

/// Acquires a slot and loads the run. Returns `None` if the run was quarantined or could not be read.
async fn load(shared: &Shared, run: ClaimedRun) -> Option<(Box<RunDriver>, LeaseGuard)> {
    let ClaimedRun { row, lease, guard, slot, cached, prefix } = run;
    let slot = match slot {
        Some(slot) => Some(slot),
        // Other runs took the free slots first. Keep the lease and wait for the next one.
        None => shared.slots.next_slot().await,
    };
    slot.into_iter().for_each(|slot| lease.hold_slot(slot));
    let loaded = match (shared.registry.get(&row.definition).cloned(), cached) {
        (None, _) => {
            let cause = format!("this worker has not registered {} v{}", row.definition.saga, row.definition.version);
            Err((Reason::DefinitionMissing, cause))
        }
        _ if row.claims > CRASH_LIMIT => {
            let cause = format!("claimed {} times without any progress: the worker was lost each time", row.claims);
            Err((Reason::CrashLoop, cause))
        }
        (Some(registered), cached) => {
            let loaded = match cached {
                Some(cached) => cached.reclaim(shared, &row, lease).await,
                None => RunDriver::load(shared, registered, &row, lease, prefix).await.map(Box::new),
            };
            if let Err(LoadError::Store(error)) = &loaded {
                count_store_error("read");
                warn!(run = %row.run, %error, "could not read the run; releasing its lease");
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
