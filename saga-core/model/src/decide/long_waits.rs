//! Long waits: for an `exclusive` key, for a `once` claim, or at a circuit breaker. They all follow two rules:
//!
//! 1. **A wait that stands still opens a review.** It stands still once one holder has kept the run waiting for
//!    an hour, or a breaker for its `max_wait`. A queue that moves opens none, however long it is.
//! 2. **The run goes on looking while that review is open.** When the cause has gone, it answers the review with
//!    `retry`, unless a person has taken it.
//!
//! That `retry` goes through the inbox like a person's, so the store accepts only one of the two. Neither grants
//! anything: the call goes on where it was, and all rules of its step apply again.
//!
//! A queue at a limit stands still after the same hour. Its runs get no reviews: the engine reports one incident.

use crate::decide::inputs::permits::OpenBreaker;
use crate::decide::{Blocker, Next, Situation};
use crate::exchange::Code;
use crate::journal::{ClaimStatus, Decision, Run, RunPhase};
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// The longest time for which one holder keeps a run waiting before a person is told.
const MAX_WAIT: Duration = Duration::from_secs(3_600);

/// The age of a review at the run's first look. It gives a person who is watching the time to take the review.
pub const FIRST_LOOK: Duration = Duration::from_secs(60);

/// Returns the time at which a wait opens its review, unless the holder changes before then.
pub fn review_time(waits_since: Timestamp, held_since: Timestamp) -> Timestamp {
    waits_since.max(held_since).plus(MAX_WAIT)
}

/// What a run in review is still waiting for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Awaited {
    /// Its `exclusive` key.
    Key,
    /// The `once` claim of this call.
    Claim(CallNumber),
    /// The service behind the breaker of this call.
    Service(CallNumber),
}

/// Returns what the run waits for, if its open review is about a wait that can end without a person.
pub fn under_review(run: &Run) -> Option<Awaited> {
    let review = run.open_review()?;
    // An operator pauses the run, or passes its review to finance, and the invoice is then paid by hand. Only the store
    // knows the other signs of a person: an assignee or a proposal.
    let is_taken = run.paused().is_some() || run.is_escalated(review.number);
    if is_taken {
        return None;
    }
    let Some(call) = review.call else {
        let is_about_key = Code::of(&review.last) == Some(Code::KeyHeld);
        return if is_about_key { Some(Awaited::Key) } else { None };
    };
    if let Some(decision) = run.decision_to_go_on(call) {
        // A restore may have lost the commits in which a person has taken the review, and done the work by hand.
        let may_close = review.actions.contains(&decision.action()) && run.active_recovery().is_none();
        return if may_close { Some(Awaited::Service(call)) } else { None };
    }
    run.reviewed_conflict(call, review.reason)?;
    let ClaimStatus::Denied { holder, in_progress, can_unwind } = run.claim(call)?.status else { return None };
    // The call is a duplicate if the holder's effect is final, or belongs to this run, which the review has stopped.
    let may_be_released = (in_progress || can_unwind) && holder.run != run.id;
    if may_be_released { Some(Awaited::Claim(call)) } else { None }
}

/// Returns the decision with which the run closes its open review. It is `verify` if a check has waited.
pub fn own_decision(run: &Run) -> Decision {
    let call = run.open_review().and_then(|review| review.call);
    call.and_then(|call| run.decision_to_go_on(call)).unwrap_or(Decision::Retry)
}

/// Returns whether a call may leave its review in order to probe. It does so only once, because an order that always
/// fails would otherwise never stay with a person.
pub fn may_leave_to_probe(run: &Run, call: CallNumber) -> bool {
    let reviews = run.reviews.iter().filter(|review| review.call == Some(call));
    reviews.filter(|review| Code::of(&review.last) == Some(Code::BreakerOpen)).count() == 1
}

/// Decides for a run whose open review is about a wait. Returns `None` for any other review.
pub(super) fn resume(at: &Situation<'_>) -> Option<Next> {
    let awaited = under_review(at.run)?;
    let opened = at.run.review_opened()?;
    // The time between two looks doubles, so a review that stays open costs one look in an hour.
    let next_look = at.now.plus(at.now.since(opened).clamp(FIRST_LOOK, MAX_WAIT));

    // After a cancel or the deadline, the run unwinds instead of making the call that had to wait.
    let goes_forward = at.run.phase == RunPhase::Forward;
    if goes_forward && at.stop_cause().is_some() {
        return Some(Next::Blocked { on: Blocker::OwnRetry, until: Some(next_look) });
    }
    if let Some(wait) = at.wait_until(Some(opened.plus(FIRST_LOOK))) {
        return Some(wait);
    }
    let on = match awaited {
        Awaited::Key if at.permits.lacks_key => Blocker::Key,
        Awaited::Key => Blocker::OwnRetry,
        Awaited::Claim(call) => Blocker::Holder(call),
        Awaited::Service(call) if is_service_down(at, call, opened) => return at.wait_until(Some(next_look)),
        Awaited::Service(_) => Blocker::OwnRetry,
    };
    Some(Next::Blocked { on, until: at.with_deadline(Some(next_look)) })
}

/// Returns whether the call's breaker still shows that its service is down.
fn is_service_down(at: &Situation<'_>, call: CallNumber, review_opened: Timestamp) -> bool {
    let breaker = at.run.step(call).and_then(|step| at.permits.open_breaker(&step.step));
    let Some(OpenBreaker { outage, .. }) = breaker else { return false };
    if outage.is_recovering {
        return false;
    }
    // Over a weekend, all runs are in review and no new call arrives, so nothing probes. After an hour, the first run
    // that looks goes back to the breaker's queue. It probes for another `max_wait`, and the others stay in review.
    let last_sign = outage.maintenance_until.map_or(outage.issued, |until| until.max(outage.issued));
    let is_outdated = at.now >= review_time(review_opened, last_sign);
    !(is_outdated && may_leave_to_probe(at.run, call))
}
