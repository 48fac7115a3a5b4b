//! The states in which a schedule may leave a run.

use super::end::End;
use saga_model::decide::State;

/// A run that has accepted a cancel does not complete.
pub(super) fn check_cancel(end: &End) -> Option<String> {
    if end.cancelled && end.state == State::Completed {
        return Some("a cancel was accepted, but the run completed".to_owned());
    }
    None
}

/// No run is still running or unwinding when the workers have nothing left to do.
pub(super) fn check_not_stuck(end: &End, is_held_by_others: bool) -> Option<String> {
    // The holder of the run's exclusive key waits for a signal that never comes, for example.
    if is_held_by_others {
        return None;
    }
    match end.state {
        State::Running => Some("the run is stuck: nothing can advance it".to_owned()),
        // The undo of a child has opened a review, for example. `children` checks that the child has such a reason.
        State::Unwinding if end.waits_for_a_recall() => None,
        State::Unwinding => Some("the unwind is stuck: nothing can advance it".to_owned()),
        _ => None,
    }
}

/// A run that waits for a review has an open review with an owner.
pub(super) fn check_review_owner(end: &End) -> Option<String> {
    let has_owner = end.review.as_ref().is_some_and(|review| !review.owner.is_empty());
    if end.state == State::Review && !has_owner {
        return Some("the run waits for a review that has no owner".to_owned());
    }
    None
}
