//! The loop that claims due runs.

use super::resume::{ClaimedRun, resume_claimed};
use super::{Worker, with_lease_timeout};
use crate::runtime::paused_time::ClockMonitor;
use crate::runtime::polling::WakeupPacer;
use crate::runtime::vitals::Request;
use crate::storage::writer::Claimant;
use saga_model::contract::duration::LONGEST;
use saga_store::{Claim, Claimed, limits};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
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
    // The tenant that was served last.
    let mut after = String::new();
    let mut clocks = ClockMonitor::new();
    let mut is_behind = false;
    let (mut wakeups, mut was_woken) = (WakeupPacer::default(), false);
    // This loop owns the claimant, so direct claims end with it.
    let claimant: Arc<dyn Claimant> = Arc::new(worker.clone());
    shared.writer.offer_to(&claimant);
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
        // Taken before the check, so that a stop either is seen here or waits for the claim.
        let pending = shared.leases.expect_claim();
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
            definitions: shared.registry.rows().into_iter().filter(|row| !shared.paused.has(row)).collect(),
            after: after.clone(),
            limits: shared.settings.tenants.clone(),
        };
        let claimed = with_lease_timeout(shared, shared.store.claim(claim)).await;
        shared.vitals.observe(Request::Claim, &claimed);
        let claimed = claimed.unwrap_or_else(|error| {
            warn!(%error, "could not claim runs; the worker tries again");
            Vec::new()
        });
        if std::mem::take(&mut was_woken) || !claimed.is_empty() {
            wakeups.record(!claimed.is_empty());
        }
        let full = claimed.len() == limit;
        is_behind = claimed.iter().any(|claimed| claimed.due.plus(MAX_DELAY) < claimed.at);
        after = last_served(&claimed).unwrap_or(after);
        let claimed_runs: Vec<ClaimedRun> =
            claimed.into_iter().map(|claimed| ClaimedRun::of(&worker, claimed, requested_at, None)).collect();
        drop(pending);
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
                () = wakeups.pace(changed) => was_woken = true,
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
