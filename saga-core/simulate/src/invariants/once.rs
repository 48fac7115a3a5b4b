//! The world never has two effects for one `once` key. The keys are computed from the inputs, not read from the claims.

use crate::context::Context;
use crate::record::{Call, Generation};
use crate::runs::Runs;
use saga_engine::authoring::InputReader;
use saga_model::journal::{ClaimStatus, Run};
use saga_model::run::CallNumber;
use saga_store::{Append, Due, LeaseAction};
use std::collections::HashMap;
use std::time::Duration;

/// The documented default of `ttl`.
const REMEMBERED: Duration = Duration::from_secs(400 * 86_400);

pub(crate) fn check(context: &Context, runs: &Runs) -> Option<String> {
    let mut seen = HashMap::new();
    runs.iter().find_map(|run| {
        run.steps().find_map(|(call, step)| {
            let (name, key) = key_of_effect(context, run, call)?;
            let effect = format!("`{}` ({call}) of run {}", step.step, run.position);
            let other = seen.insert(key, effect.clone())?;
            Some(format!("two effects exist for the same `{name}`: {other} and {effect}"))
        })
    })
}

/// Checks right after a step has taken effect, because an undo could hide a duplicate later.
pub(crate) async fn after_effect(context: &Context) {
    if context.sagas.has_once()
        && context.chooser.is_past_schedule()
        && let Some(violation) = check(context, &context.runs().await)
    {
        context.chooser.report_violation(violation);
    }
}

/// Returns the name and the digest of the call's key, if the call has an effect that counts for that key.
fn key_of_effect(context: &Context, run: &Run, call: CallNumber) -> Option<(&'static str, String)> {
    let step = run.step(call)?;
    let once = context.declarations(run)?.once.get(&*step.step).filter(|_| context.has_effect(run, call))?;
    let has_expired =
        context.is_archived(run.id) && step.intended.plus(once.remembered.unwrap_or(REMEMBERED)) <= context.now();
    let record = context.record();
    if has_expired || record.unclaimed.contains(&(run.id, call)) || record.uncounted.contains(&(run.id, call)) {
        return None;
    }
    let evidence = step.needs.iter().chain(&step.consumes);
    let evidence = Vec::from_iter(evidence.filter_map(|call| Some((*call, run.step(*call)?.output()?.clone()))));
    Some((once.name, once.key(&run.tenant, &InputReader::new(run.id, &step.inputs, &evidence).ok()?).ok()?))
}

/// Records that an old worker sends a step, to which the deploy may have added `once`.
pub(crate) async fn note_old_request(context: &Context, call: Call, step: &str) {
    let is_added = |run: &Run| {
        context.declarations(run).is_some_and(|new| new.once.contains_key(step))
            && context.old_declarations(run).is_some_and(|old| !old.once.contains_key(step))
    };
    if context.sagas.has_once() && context.with_run(call.0, is_added).await.unwrap_or(false) {
        context.record().unclaimed.insert(call);
    }
}

pub(super) fn note_append(context: &Context, run: &Run, append: &Append, generation: Generation) {
    let is_denied = |call| run.claim(call).is_some_and(|claim| matches!(claim.status, ClaimStatus::Denied { .. }));
    // By the time a new worker suspends or ends a run, each earlier effect has its claim or a review.
    if generation == Generation::New && matches!(append.then, LeaseAction::Release(due) if due != Due::Now) {
        context.record().unclaimed.retain(|(id, call)| *id != run.id || is_denied(*call));
    }
    for pair in append.entries.windows(2).filter(|pair| (pair[0].kind, pair[1].kind) == ("review_settled", "step_done"))
    {
        // An operator has let the call stand for the holder's effect.
        if let Some(call) = pair[1].call.filter(|call| is_denied(*call) && !context.has_effect(run, *call)) {
            context.record().uncounted.insert((run.id, call));
            context.world.restore(&context.world_key(run, call));
        }
    }
}
