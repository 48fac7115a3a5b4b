//! After a takeover by a worker or an operator, nobody is asked about a request that may still arrive.

use super::commit::AfterCommit;
use saga_model::journal::Reason;

/// No review of an unknown outcome is open before the lease of the killed worker that sent the request has ended.
pub(super) fn check_review_after_kill(&AfterCommit { context, run, .. }: &AfterCommit<'_>) -> Option<String> {
    let call = run.open_review().filter(|review| review.reason == Reason::UnknownOutcome)?.call?;
    let killed = context.record().killed_at(context.now());
    if killed.iter().any(|killed| killed.call == (run.id, call)) {
        return Some(format!(
            "a review about call {call} is open while a dead worker's request for it may still arrive"
        ));
    }
    None
}

/// The review with which an operator takes a call over does not open while that call's request is in progress.
///
/// The operator acts by hand as soon as the review is open, and could otherwise double the effect.
pub(super) fn check_requested_review(&AfterCommit { context, run, commit, .. }: &AfterCommit<'_>) -> Option<String> {
    let call = run.open_review()?.call?;
    let latest_item = *run.inbox_taken.last()?;
    let record = context.record();
    let is_requested = record.taken_over.contains(&((run.id, call), latest_item));
    let opens_now = commit.entries.windows(2).any(|pair| matches!(pair, [("dismissed", _), ("review_opened", _)]));
    let is_in_progress = run.is_in_doubt(call) && record.faults.is_in_progress((run.id, call));
    if is_requested && opens_now && is_in_progress {
        return Some(format!("an operator takes call {call} over while its request is in progress"));
    }
    None
}
