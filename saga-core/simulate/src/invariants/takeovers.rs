//! After a takeover by a worker or an operator, nobody is asked about a request that may still arrive.

use super::commit::Commit;
use crate::context::Context;
use saga_model::journal::{Reason, Run};

pub(super) fn check(context: &Context, run: &Run) -> Option<String> {
    let call = run.open_review().filter(|review| review.reason == Reason::UnknownOutcome)?.call?;
    let killed = context.record().killed_at(context.now());
    let is_early = killed.iter().any(|killed| killed.call == (run.id, call));
    is_early
        .then(|| format!("a review about call {call} is open while a dead worker's request for it may still arrive"))
}

/// An operator who has taken a run over acts by hand as soon as the review is open.
pub(super) fn check_requested_review(context: &Context, run: &Run, commit: &Commit) -> Option<String> {
    let call = run.open_review()?.call?;
    let (record, latest_item) = (context.record(), *run.inbox_taken.last()?);
    let is_requested = record.taken_over.contains(&((run.id, call), latest_item));
    let opens_now = commit.entries.windows(2).any(|pair| (pair[0].0, pair[1].0) == ("dismissed", "review_opened"));
    let is_early = opens_now && run.is_in_doubt(call) && record.faults.is_in_progress((run.id, call));
    (is_requested && is_early).then(|| format!("an operator takes call {call} over while its request is in progress"))
}
