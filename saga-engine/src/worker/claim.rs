//! Claims runs that are due, and takes them up.

use super::{Worker, drive_run, with_lease_timeout};
use crate::driver::RunDriver;
use crate::runtime::leases::{HeldLease, LeaseGuard};
use crate::runtime::paused_time::ClockMonitor;
use crate::runtime::shared::Shared;
use crate::storage::codec::LoadError;
use saga_model::contract::duration::LONGEST;
use saga_model::decide::CRASH_LIMIT;
use saga_model::journal::Reason;
use saga_store::{Claim, Claimed, RunRow, StoredEntry, limits};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;

/// The most runs in one claim.
const LARGEST_CLAIM: usize = limits::LONGEST_BATCH as usize;

/// After a claim that was made small for the sake of new runs, the worker leaves the store to them for so many times the claim's duration.
const PAUSE_FACTOR: u32 = 3;
const LONGEST_PAUSE: Duration = Duration::from_millis(20);

/// Due runs give way to new ones only until they are this late. Otherwise a steady stream of starts could let a backlog grow without end.
const LONGEST_DELAY: Duration = Duration::from_secs(10);

/// Claims due runs until a stop is asked for.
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
        // No claim without room for what it brings. It takes no slot while it waits: a run that is started here meanwhile would find none, and
        // become work for the next claim.
        let free = loop {
            match if shared.can_renew() { shared.slots.available_for_claims() } else { 0 } {
                0 => tokio::select! {
                    biased;
                    () = shared.stop_requested() => return,
                    () = shared.leases.freed.notified() => {}
                    // A start that fails gives its slot back without a word.
                    () = tokio::time::sleep(shared.settings.poll) => {}
                },
                free => break free.min(LARGEST_CLAIM),
            }
        };
        let limit = if is_behind { free } else { shared.slots.claim_size(free) };
        if shared.is_stopping() {
            return;
        }
        // From before the claim: what it comes too early for is not missed.
        let changed = shared.store.changed();
        let asked = Instant::now();
        let claim = Claim {
            worker: shared.worker.clone(),
            lease: shared.settings.lease,
            limit: u32::try_from(limit).unwrap_or(1),
            definitions: definitions.iter().filter(|definition| !shared.paused.has(definition)).cloned().collect(),
            after: after.clone(),
            limits: shared.settings.tenants.clone(),
        };
        let claimed = with_lease_timeout(shared, shared.store.claim(claim)).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "could not claim runs; the worker tries again");
            Vec::new()
        });
        let full = claimed.len() == limit;
        is_behind = claimed.iter().any(|claimed| claimed.due.plus(LONGEST_DELAY) < claimed.at);
        after = last_served(&claimed).unwrap_or(after);
        let taken: Vec<Taken> = claimed.into_iter().map(|claimed| Taken::of(&worker, claimed, asked)).collect();
        if !taken.is_empty() {
            tokio::spawn(resume_claimed(worker.clone(), taken));
        }
        if !full {
            // Jitter, so that several workers on one store do not ask in step.
            let poll = match shared.random.is_simulated() {
                true => LONGEST,
                false => {
                    let poll = shared.settings.poll.mul_f64(0.75 + 0.5 * shared.jitter());
                    shared.paused_time.adjust(poll, shared.clock.now())
                }
            };
            tokio::select! {
                biased;
                () = tokio::time::sleep(poll) => {}
                () = shared.due.notified() => {}
                () = changed => {}
                () = shared.stop_requested() => return,
            }
        } else if limit < free {
            tokio::time::sleep((asked.elapsed() * PAUSE_FACTOR).min(LONGEST_PAUSE)).await;
        }
    }
}

/// The last of the tenants that a claim served in turn.
fn last_served(claimed: &[Claimed]) -> Option<String> {
    let mut served = BTreeSet::new();
    claimed.iter().map(|claimed| &claimed.row.tenant).take_while(|tenant| served.insert(*tenant)).last().cloned()
}

/// A run that was claimed, and what is there to go on with it.
struct Taken {
    row: RunRow,
    lease: Arc<HeldLease>,
    guard: LeaseGuard,
    slot: Option<OwnedSemaphorePermit>,
    /// Its memory, where that was kept.
    kept: Option<Box<RunDriver>>,
    /// What was read of its journal.
    beginning: Vec<StoredEntry>,
}

impl Taken {
    fn of(Worker { shared, parked }: &Worker, claimed: Claimed, asked: Instant) -> Taken {
        shared.claims.record(&claimed);
        shared.clock.observe(claimed.at);
        let row = claimed.row;
        let lease = shared.leases.add(row.run, row.fence, row.inbox_last, asked, shared.settings.lease);
        lease.confirm();
        let guard = shared.leases.guard(row.run, &lease);
        let slot = shared.slots.slot();
        let kept = parked.take(row.run).filter(|kept| kept.is_prefix_of(&row));
        Taken { row, lease, guard, slot, kept, beginning: Vec::new() }
    }
}

/// At most so many journals are read together, and so many entries of each.
const TOGETHER: usize = 64;
const BEGINNING: u32 = 64;

/// Whether the last worker of a run was lost before the run got any further.
fn is_stuck(row: &RunRow) -> bool {
    // The worker that creates a run counts as its first claim, although it has brought the run to its first step.
    let was_with_its_creator = row.fence == 2 && row.length > 1;
    row.claims > 1 && !was_with_its_creator
}

/// Goes on with the runs of a claim. Where there are several, their journals are read together: after a restart there are many.
async fn resume_claimed(worker: Worker, mut taken: Vec<Taken>) {
    let shared = &worker.shared;
    let begin = |taken| drop(tokio::spawn(work(worker.clone(), taken)));
    let mut stuck: Vec<Taken> = taken.extract_if(.., |taken| is_stuck(&taken.row)).collect();
    taken.extract_if(.., |taken| taken.kept.is_some()).for_each(begin);
    while !taken.is_empty() {
        let mut next: Vec<Taken> = taken.drain(..taken.len().min(TOGETHER)).collect();
        if next.len() > 1 {
            let journals = shared.store.journals(next.iter().map(|taken| taken.row.run).collect(), BEGINNING);
            // Where that takes long, or fails, each is asked for by itself.
            let journals = tokio::time::timeout(shared.settings.renew, journals).await;
            for (taken, journal) in next.iter_mut().zip(journals.into_iter().flatten().flatten()) {
                taken.beginning = journal;
            }
        }
        next.into_iter().for_each(begin);
    }
    // Their workers were lost before any of them got further. One may be the cause: the others get by, if they come before it, and next time they may.
    stuck.sort_by_cached_key(|taken| (taken.row.claims, uuid::Uuid::new_v4()));
    for taken in stuck {
        let lease = taken.lease.clone();
        let working = tokio::spawn(work(worker.clone(), taken));
        tokio::select! {
            () = lease.wrote.notified() => {}
            _ = working => {}
            () = tokio::time::sleep(shared.settings.renew) => {}
        }
    }
}

async fn work(worker: Worker, taken: Taken) {
    let shared = &worker.shared;
    let is_limited = shared.settings.tenants.of(&taken.row.tenant).is_some();
    let key = taken.row.key.clone();
    // By itself: what it took to come here is not kept while the run goes on.
    if let Some((driver, guard)) = Box::pin(ready(shared, taken)).await {
        drive_run(&worker, driver, key).await;
        drop(guard);
    }
    if is_limited {
        // There may be room for another run of its tenant.
        shared.due.notify_one();
    }
}

/// The run in memory, with its slot; nothing if it had to be quarantined or left.
async fn ready(shared: &Shared, taken: Taken) -> Option<(Box<RunDriver>, LeaseGuard)> {
    let Taken { row, lease, guard, slot, kept, beginning } = taken;
    let slot = match slot {
        Some(slot) => Some(slot),
        // Others were quicker. It has its lease, and waits for the next slot.
        None => shared.slots.next_slot().await,
    };
    slot.into_iter().for_each(|slot| lease.hold_slot(slot));
    let loaded = match (shared.registry.get(&row.definition).cloned(), kept) {
        (None, _) => {
            let cause = format!("this worker does not have {} v{}", row.definition.saga, row.definition.version);
            Err((Reason::DefinitionMissing, cause))
        }
        _ if row.claims > CRASH_LIMIT => {
            let cause = format!("claimed {} times without any progress: its workers are lost each time", row.claims);
            Err((Reason::CrashLoop, cause))
        }
        (Some(registered), kept) => {
            let loaded = match kept {
                Some(kept) => kept.reclaim(shared, &row, lease).await,
                None => RunDriver::load(shared, registered, &row, lease, beginning).await.map(Box::new),
            };
            if let Err(LoadError::Store(error)) = &loaded {
                tracing::warn!(run = %row.run, %error, "could not read the run; the worker gives its lease back");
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
