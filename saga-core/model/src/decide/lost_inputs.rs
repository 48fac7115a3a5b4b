//! The signals, cancels and requests that a loss of commits may have erased. `recovery` has the decisions about them.

use super::{Command, Situation};
use crate::journal::{Run, WaitState};
use crate::recovery::{Concern, Recovery};

/// Returns the worker's copy of the recovery, unless the run knows of a later one from another worker.
pub(super) fn current_recovery<'a>(at: &Situation<'a>) -> Option<&'a Recovery> {
    at.recovery.filter(|recovery| at.run.lost_period().is_none_or(|lost| lost.until <= recovery.lost.until))
}

/// Returns whether an operator has confirmed that all lost signals and cancels were sent again.
pub(super) fn are_complete(at: &Situation<'_>) -> bool {
    current_recovery(at).is_some_and(|recovery| recovery.finished.is_some())
}

pub(super) fn may_be_resent(at: &Situation<'_>, item: u64) -> bool {
    current_recovery(at)
        .and_then(|recovery| recovery.finished)
        .is_none_or(|finished| at.arrival_of(item) <= Some(finished))
}

pub(super) fn has_resent_cancel(at: &Situation<'_>) -> bool {
    at.inbox.iter().any(|item| matches!(item.command, Command::Cancel { .. }) && may_be_resent(at, item.number))
}

/// Returns whether a late item may repeat one that reached this wait in time.
pub(super) fn counts_as_on_time(at: &Situation<'_>, wait: &WaitState, item: u64) -> bool {
    at.run.catch_up().is_some_and(|state| wait.until > Some(state.lost.since) && may_be_resent(at, item))
}

/// Returns whether the open review is one that a signal, an answer or a child's report settles.
pub(super) fn is_held_for_signal(run: &Run) -> bool {
    run.open_review().is_some_and(|review| Concern::of(&review.last) == Some(Concern::Stop))
        && run.cancel.is_none()
        && run.paused().is_none()
}

/// Returns whether a call of this step may already have an effect that the store does not know of.
pub(super) fn starts_in_doubt(at: &Situation<'_>, step: &str) -> bool {
    at.run.catch_up().is_some()
        && at.definition.child(step).is_none()
        && at.definition.step(step).is_some_and(|contract| !contract.is_read_only() && !contract.is_transactional())
}
