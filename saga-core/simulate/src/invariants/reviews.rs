//! Every discrepancy and every awaited answer has a review, and no such review is spurious.

use crate::context::Context;
use crate::record::Rollout;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::journal::{Discrepancy, Reason, WaitName};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Page, ReviewRow};

pub(super) async fn check(context: &Context, runs: &Runs) -> Option<String> {
    let all = context.store.reviews(false, Page::first(LONGEST_BATCH)).await.ok()?;
    let needed = std::mem::take(&mut context.record().needs_review);
    for ((id, call), reason) in needed {
        let has_review =
            all.iter().any(|review| (review.run, review.call, review.reason) == (id, Some(call), Reason::Discrepancy));
        if !has_review && runs.relies_on(id, call) && !context.is_archived(id) {
            let step = &runs.by_id(id)?.step(call)?.step;
            return Some(format!("no review asks about `{step}` ({call}), although {reason}"));
        }
    }
    let open: Vec<&ReviewRow> = all.iter().filter(|review| review.settled.is_none()).collect();
    let spurious = open.iter().find_map(|review| check_spurious(context, runs.by_id(review.run)?, review));
    spurious.or_else(|| runs.iter().find_map(|run| check_missing(context, run, &open)))
}

fn check_spurious(context: &Context, run: &RunSnapshot, review: &ReviewRow) -> Option<String> {
    let (call, step) = (review.call?, review.step.as_deref()?);
    if review.reason == Reason::AnswerWanted {
        let is_awaited = run.is_forward() && run.open_waits().any(|(open, _)| open == call);
        return (!is_awaited).then(|| format!("a review asks for `{step}`, which `{}` no longer waits for", run.saga));
    }
    let record = context.record();
    let is_explained = record.missing.contains(&(run.id, call)) || record.ambiguous.contains(&(run.id, call));
    let says_missing = review.last.code.as_deref() == Some(Discrepancy::OnlyHere.name());
    (says_missing && !is_explained && context.has_effect(run, call)).then(|| {
        format!(
            "a review lists the effect of `{step}` ({call}) as missing, but the effect exists: the provider's failure \
             report was about an earlier attempt"
        )
    })
}

fn check_missing(context: &Context, run: &RunSnapshot, open: &[&ReviewRow]) -> Option<String> {
    // A wait that started under another version gets its review only when a new worker loads the run.
    let declared =
        context.declarations(run).filter(|_| run.is_forward() && context.record().rollout == Rollout::None)?;
    signal_waits(run).find_map(|(call, name)| {
        let has_review = open.iter().any(|review| (review.run, review.call) == (run.id, Some(call)));
        (!has_review && declared.asked.iter().any(|signal| WaitName(name).is_for(signal)))
            .then(|| format!("`{}` waits for a person to send `{name}`, but no review asks for it", run.saga))
    })
}
