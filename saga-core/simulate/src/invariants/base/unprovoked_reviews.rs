//! An injected fault explains each review that is open at the end. Any other review shows a bug in the saga's own code.

use super::end::End;
use crate::context::Context;
use crate::invariants::violations;
use saga_model::exchange::Code;
use saga_model::journal::{Phase, Reason};
use saga_store::ReviewRow;

/// The failure codes that come from the simulator or the engine, not from the saga's code.
const EXTERNAL_CODES: &[&str] =
    &["simulated", "worker_lost", "undo_too_late", "key_forgotten", "type_changed", "breaker_open"];

pub(crate) fn check_unprovoked_reviews(context: &Context, end: &End) -> Option<String> {
    end.all().find_map(|end| check_run(context, end))
}

fn check_run(context: &Context, end: &End) -> Option<String> {
    if let Some(violation) = check_recordable(end) {
        return Some(violation);
    }
    let review = end.review.as_ref()?;
    // The body waits for a person's signal, such as an approval, so the review is intended.
    if review.reason == Reason::AnswerWanted {
        return None;
    }
    // The review reports a violated declaration. `violations` has accepted it when it was opened.
    if violations::under_review(&end.run).is_some() {
        return None;
    }
    // Another run keeps the exclusive key, for example while it waits for a signal. `long_waits` checks that it does.
    if Code::of(&review.last) == Some(Code::KeyHeld) {
        return None;
    }
    if let Some(violation) = check_body_continues(review) {
        return Some(violation);
    }
    if let Some(violation) = check_undisturbed_step(context, end, review) {
        return Some(violation);
    }
    check_happy_path(context, review)
}

/// The engine can record the result of each step.
fn check_recordable(end: &End) -> Option<String> {
    for (call, step) in end.run.steps() {
        if let Some(unknown) = &step.first_unknown
            && Code::of(unknown) == Some(Code::UnrecordableOutput)
        {
            return Some(format!("{} ({call}) can never complete: {}", step.step, unknown.message));
        }
    }
    None
}

/// The body does not get stuck, whatever faults its steps have had.
fn check_body_continues(review: &ReviewRow) -> Option<String> {
    if Code::of(&review.last) == Some(Code::BodyStuck) {
        return Some(format!("a person is asked because `{}` cannot go on: {}", review.saga, review.last.message));
    }
    None
}

/// A step or an undo that no fault has hit does not fail until a person is needed.
fn check_undisturbed_step(context: &Context, end: &End, review: &ReviewRow) -> Option<String> {
    let call = review.call?;
    let step = review.step.as_deref()?;
    let phase = match review.reason {
        Reason::ForwardExhausted => Phase::Forward,
        Reason::UndoFailed | Reason::UndoRefused => Phase::Undo,
        _ => return None,
    };
    let code = review.last.code.as_deref().unwrap_or_default();
    if EXTERNAL_CODES.contains(&code) || context.chooser.has_disturbed((end.run.id, call, phase)) {
        return None;
    }
    // An operator pauses the run for a day, for example, and the step's time limit expires meanwhile.
    if context.chooser.has_had_event() {
        return None;
    }
    let prefix = if phase == Phase::Undo { "the undo of " } else { "" };
    let is_retriable = context.contract_named(&end.run, step).is_some_and(|contract| contract.retriable);
    let hint = if phase == Phase::Forward && is_retriable {
        "; it is `retriable`, so a refusal goes to a person and not to the saga"
    } else {
        ""
    };
    let message = &review.last.message;
    Some(format!("{prefix}{step} ({call}) fails each time, although nothing disturbs it: {message}{hint}"))
}

/// A schedule without faults opens no review.
fn check_happy_path(context: &Context, review: &ReviewRow) -> Option<String> {
    if context.chooser.is_happy_path() {
        let reason = review.reason.name();
        return Some(format!("a review is opened although no fault was injected: {reason}: {}", review.last.message));
    }
    None
}
