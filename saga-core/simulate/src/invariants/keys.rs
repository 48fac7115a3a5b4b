//! The idempotency key of an attempt, compared with what the service remembers about that key.

use crate::context::Context;
use saga_engine::authoring::AttemptCx;
use saga_model::contract::Class;
use saga_model::journal::{Phase, Run};

pub(crate) async fn check(context: &Context, phase: Phase, cx: &AttemptCx) -> Option<String> {
    if let Some(violation) = check_stored_refusal(context, phase, cx) {
        return Some(violation);
    }
    check_forgotten_key(context, phase, cx).await
}

/// A call that an operator has marked as not applied gets a new key if the service replays a refusal for the old one.
fn check_stored_refusal(context: &Context, phase: Phase, cx: &AttemptCx) -> Option<String> {
    let record = context.record();
    let stored = record.faults.stored_under(&cx.key, phase)?;
    if stored.class == Class::Refused && stored.is_marked {
        return Some("it was marked as not applied, but keeps the key under which its refusal is stored".to_owned());
    }
    None
}

/// No attempt relies on a key that the service has forgotten.
async fn check_forgotten_key(context: &Context, phase: Phase, cx: &AttemptCx) -> Option<String> {
    if !is_forgotten(context, cx, Phase::Forward) && !is_forgotten(context, cx, Phase::Undo) {
        return None;
    }
    let harm = context.with_run(cx.run, |run| harm_of_attempt(context, run, phase, cx)).await.ok()??;
    Some(format!("the service has forgotten the key, so the request would {harm}"))
}

/// Describes the harm that the attempt would do, given that the service has forgotten the key of its step or undo.
fn harm_of_attempt(context: &Context, run: &Run, phase: Phase, cx: &AttemptCx) -> Option<&'static str> {
    let has_unconfirmed_effect = context.has_effect(run, cx.call) && run.step(cx.call)?.output().is_none();
    match phase {
        Phase::Forward if has_unconfirmed_effect => Some("take effect twice"),
        Phase::Forward | Phase::Check => None,
        // A review of the call has warned an operator, who has chosen to send the undo nevertheless.
        Phase::Undo if run.reviews.iter().any(|review| review.call == Some(cx.call)) => None,
        Phase::Undo if is_forgotten(context, cx, Phase::Undo) => Some("take effect twice"),
        Phase::Undo if has_unconfirmed_effect => Some("miss the effect"),
        Phase::Undo => None,
    }
}

fn is_forgotten(context: &Context, cx: &AttemptCx, phase: Phase) -> bool {
    context.record().faults.has_forgotten((cx.run, cx.call), phase)
}
