//! Every discrepancy and every awaited answer has a review, and no such review is spurious.

use crate::context::Context;
use crate::record::Rollout;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::exchange::Code;
use saga_model::journal::{Reason, WaitName};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Page, ReviewRow};

pub(super) async fn check(context: &Context, runs: &Runs) -> Option<String> {
    let all = context.store.reviews(false, Page::first(LONGEST_BATCH)).await.ok()?;
    if let Some(violation) = check_discrepancies_have_reviews(context, runs, &all) {
        return Some(violation);
    }
    let open: Vec<&ReviewRow> = all.iter().filter(|review| review.settled.is_none()).collect();
    for review in &open {
        let Some(run) = runs.by_id(review.run) else { continue };
        let violation = if review.reason == Reason::AnswerWanted {
            check_answer_is_awaited(run, review)
        } else {
            check_effect_is_missing(context, run, review)
        };
        if violation.is_some() {
            return violation;
        }
    }
    runs.iter().find_map(|run| check_waits_have_reviews(context, run, &open))
}

/// Each discrepancy that an event has caused since the last check has a review, which may be settled by now.
fn check_discrepancies_have_reviews(context: &Context, runs: &Runs, all: &[ReviewRow]) -> Option<String> {
    let needed = std::mem::take(&mut context.record().needs_review);
    for ((id, call), reason) in needed {
        let has_review = all
            .iter()
            .any(|review| review.run == id && review.call == Some(call) && review.reason == Reason::Discrepancy);
        // Nobody needs to be asked about a payment that the run is undoing anyway, or whose run has been archived.
        let matters = runs.relies_on(id, call) && !context.is_archived(id);
        if matters && !has_review {
            let step = &runs.by_id(id)?.step(call)?.step;
            return Some(format!("no review asks about `{step}` ({call}), although {reason}"));
        }
    }
    None
}

/// A review that asks for a signal is open only while the run waits for that signal.
fn check_answer_is_awaited(run: &RunSnapshot, review: &ReviewRow) -> Option<String> {
    let call = review.call?;
    let signal = review.step.as_deref()?;
    if run.is_forward() && run.open_waits().any(|(open, _)| open == call) {
        return None;
    }
    Some(format!("a review asks for `{signal}`, which `{}` no longer waits for", run.saga))
}

/// A review does not report an effect as missing that exists.
fn check_effect_is_missing(context: &Context, run: &RunSnapshot, review: &ReviewRow) -> Option<String> {
    let call = review.call?;
    let step = review.step.as_deref()?;
    let says_missing = Code::of(&review.last) == Some(Code::OnlyHere);
    if !says_missing || !context.has_effect(run, call) {
        return None;
    }
    // The provider has lost the effect earlier, or has sent a failure report that can be about the successful attempt.
    let record = context.record();
    if record.missing.contains(&(run.id, call)) || record.ambiguous.contains(&(run.id, call)) {
        return None;
    }
    Some(format!(
        "a review lists the effect of `{step}` ({call}) as missing, but the effect exists: the provider's failure \
         report was about an earlier attempt"
    ))
}

/// A run that waits for a signal from a person has an open review that asks for it.
fn check_waits_have_reviews(context: &Context, run: &RunSnapshot, open: &[&ReviewRow]) -> Option<String> {
    let declared = context.declarations(run)?;
    // A wait that started under another version gets its review only when a new worker loads the run.
    if !run.is_forward() || context.record().rollout != Rollout::None {
        return None;
    }
    for (call, name) in signal_waits(run) {
        let is_from_a_person = declared.asked.iter().any(|signal| WaitName(name).is_for(signal));
        let has_review = open.iter().any(|review| review.run == run.id && review.call == Some(call));
        if is_from_a_person && !has_review {
            return Some(format!("`{}` waits for a person to send `{name}`, but no review asks for it", run.saga));
        }
    }
    None
}
