//! No attempt relies on a key that the service has forgotten, and an operator can get past a stored refusal.

use crate::context::Context;
use saga_engine::authoring::AttemptCx;
use saga_model::contract::Class;
use saga_model::journal::{Phase, Run};

pub(crate) async fn check(context: &Context, phase: Phase, cx: &AttemptCx) -> Option<String> {
    let stored = context.record().faults.stored_under(&cx.key, phase).map(|stored| (stored.class, stored.is_marked));
    if stored == Some((Class::Refused, true)) {
        return Some("it was marked as not applied, but keeps the key under which its refusal is stored".to_owned());
    }
    let is_forgotten = |phase| context.record().faults.has_forgotten((cx.run, cx.call), phase);
    if !is_forgotten(Phase::Forward) && !is_forgotten(Phase::Undo) {
        return None;
    }
    let harm = |run: &Run| {
        let is_unconfirmed = context.has_effect(run, cx.call) && run.step(cx.call)?.output().is_none();
        match phase {
            Phase::Forward if is_unconfirmed => Some("take effect twice"),
            // The review has warned the operator.
            _ if run.reviews.iter().any(|review| review.call == Some(cx.call)) => None,
            Phase::Undo if is_forgotten(Phase::Undo) => Some("take effect twice"),
            Phase::Undo if is_unconfirmed => Some("miss the effect"),
            _ => None,
        }
    };
    let harm = context.with_run(cx.run, harm).await.ok()??;
    Some(format!("the service has forgotten the key, so the request would {harm}"))
}
