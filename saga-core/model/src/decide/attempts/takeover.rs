//! Attempts that were lost with their worker.
//!
//! A request can outlive the worker that sent it, and the rest of the worker's lease gives it time to arrive. A store
//! that knows that a worker is dead may hand its runs over sooner. The run then repeats what is safe to repeat, but its
//! checks, undos and reviews of that request wait for the end of the lease. They could otherwise overtake the request,
//! miss its effect, and so double the effect or leave it behind.

use crate::decide::{Next, Situation};
use crate::journal::{Entry, Phase, StepState};
use crate::run::{CallNumber, Timestamp};

/// The number of consecutive losses of a worker that are followed by an immediate retry. After that, leases space the
/// retries out, so that a few seconds of rapid restarts do not open a crash loop review for every run.
#[doc(hidden)]
pub const EARLY_TAKEOVERS: u32 = 2;

/// Records the first unfinished attempt that is not in flight on this worker, if there is one.
pub(crate) fn record_loss(at: &Situation<'_>) -> Option<Next> {
    let (call, phase) = at.lost_attempt()?;
    let mut entries = vec![Entry::AttemptLost { call, phase }];
    // A worker is killed with 20 seconds of its lease left, and the store hands the run over at once. The journal keeps
    // the end of that lease, because the worker's request may arrive until then.
    if let Some(lease_end) = at.previous_lease_end
        && lease_end > at.now
    {
        entries.push(Entry::TakenOver { call, phase, lease_end });
    }
    Some(Next::Write(entries))
}

/// Calls `proceed` unless a lost request of the step may still arrive. In that case, waits for it.
pub(crate) fn after_lost_request(at: &Situation<'_>, call: CallNumber, proceed: impl FnOnce() -> Next) -> Next {
    at.not_before(at.run.request_may_arrive_until(call), proceed)
}

/// Returns the earliest time for the next attempt, if earlier attempts have lost too many workers in a row.
pub(crate) fn earliest_retry(
    at: &Situation<'_>,
    call: CallNumber,
    phase: Phase,
    step: &StepState,
) -> Option<Timestamp> {
    if step.attempts(phase).lost > EARLY_TAKEOVERS { at.run.lost_lease_end(call, phase) } else { None }
}
