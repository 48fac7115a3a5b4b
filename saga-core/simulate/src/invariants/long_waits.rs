//! The review of a long wait closes when its cause has gone. The simulated operator assigns no review.

use super::exclusive::waits_for_exclusive_key;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs};
use saga_model::decide::long_waits::{self, Awaited};

/// No run is still in review although its key or its claim is free, or its service is back.
pub(crate) fn check(context: &Context, runs: &Runs) -> Option<String> {
    let run = runs.iter().find(|run| has_outlasted_its_cause(context, runs, run))?;
    Some(format!("`{}` stays in review, although the cause has gone: {}", run.saga, run.open_review()?.last.message))
}

fn has_outlasted_its_cause(context: &Context, runs: &Runs, run: &RunSnapshot) -> bool {
    let Some(awaited) = long_waits::under_review(run) else { return false };
    let can_run = run.is_open() && run.row.quarantined.is_none() && context.record().can_be_claimed(&run.row);
    if !can_run {
        return false;
    }
    match awaited {
        Awaited::Key => !waits_for_exclusive_key(context, runs, run),
        // Every simulated outage ends. Only a call that has already left a review in vain need not find that out.
        Awaited::Service(call) => long_waits::may_leave_to_probe(run, call),
        Awaited::Claim(call) => {
            let Some((holder, _)) = run.denied_by(call) else { return false };
            runs.by_id(holder.run).is_some_and(|other| other.is_void(holder.call))
        }
    }
}
