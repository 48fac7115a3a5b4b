//! After an early takeover, nobody is asked about a request that may still arrive.

use crate::context::Context;
use saga_model::journal::{Reason, Run};

pub(super) fn check(context: &Context, run: &Run) -> Option<String> {
    let call = run.open_review().filter(|review| review.reason == Reason::UnknownOutcome)?.call?;
    let killed = context.record().killed_at(context.now());
    let is_early = killed.iter().any(|killed| killed.call == (run.id, call));
    is_early
        .then(|| format!("a review about call {call} is open while a dead worker's request for it may still arrive"))
}
