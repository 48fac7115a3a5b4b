//! Waits for something that another run holds: an `exclusive` key or a `once` claim. They all follow two rules:
//!
//! 1. **A wait that stands still opens a review.** It stands still once one holder has kept the run waiting for
//!    an hour. A queue that moves opens none, however long it is.
//! 2. **The run goes on looking while that review is open.** When the cause has gone, it answers the review with
//!    `retry`, unless a person has taken it.
//!
//! That `retry` goes through the inbox like a person's. The store therefore accepts only one of the two, and workers of
//! earlier releases can read the journal.

use crate::decide::{Blocker, Next, Situation};
use crate::exchange::Code;
use crate::journal::{ClaimStatus, Run, RunPhase};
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
    run.reviewed_conflict(call, review.reason)?;
    let ClaimStatus::Denied { holder, in_progress, can_unwind } = run.claim(call)?.status else { return None };
    // The call is a duplicate if the holder's effect is final, or belongs to this run, which the review has stopped.
    let may_be_released = (in_progress || can_unwind) && holder.run != run.id;
    if may_be_released { Some(Awaited::Claim(call)) } else { None }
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
    };
    Some(Next::Blocked { on, until: at.with_deadline(Some(next_look)) })
}
