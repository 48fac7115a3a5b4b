//! The effects of steps that declare `once`. Their `once` keys are computed from the inputs, not read from the claims.

use crate::context::Context;
use crate::record::{Call, Generation};
use crate::runs::Runs;
use saga_engine::authoring::InputReader;
use saga_model::contract::Reversibility;
use saga_model::decide::State;
use saga_model::journal::{ClaimStatus, Holder, Run};
use saga_model::run::CallNumber;
use saga_store::{Append, Due, LeaseAction};
use std::collections::HashMap;
use std::time::Duration;

/// The documented default of `ttl`.
const REMEMBERED: Duration = Duration::from_secs(400 * 86_400);

/// The world never has two effects for one `once` key, and a duplicate has the one that its body was told about.
pub(crate) fn check(context: &Context, runs: &Runs) -> Option<String> {
    let mut seen = HashMap::new();
    for run in runs.iter() {
        for (call, step) in run.steps() {
            if let Some(holder) = run.duplicate_of(call)
                && lacks_effect(context, runs, holder)
            {
                let duplicate = format!("`{}` ({call}) of run {}", step.step, run.position);
                return Some(format!("{duplicate} was answered as a duplicate, but the other effect may not exist"));
            }
            let Some((name, once_key)) = once_key_of_effect(context, run, call) else { continue };
            let effect = format!("`{}` ({call}) of run {}", step.step, run.position);
            if let Some(other) = seen.insert(once_key, effect.clone()) {
                return Some(format!("two effects exist for the same `{name}`: {other} and {effect}"));
            }
        }
    }
    None
}

/// Whether the effect of a duplicate's holder was never confirmed, or may be gone without anybody being told.
fn lacks_effect(context: &Context, runs: &Runs, holder: Holder) -> bool {
    let Some(run) = runs.by_id(holder.run) else { return false };
    let Some(step) = run.step(holder.call) else { return false };
    // After the pivot, only a rewind or a decision about a leftover undoes a final effect.
    let is_up_to_operator = run.is_rewound(holder.call) || (run.past_pivot() && !run.reviews.is_empty());
    let is_undone = step.undone.is_some() && !is_up_to_operator;
    // An operator abandons an order before its pivot, and refunds its payment by hand.
    let has_undo = context
        .contract(run, holder.call)
        .is_some_and(|contract| matches!(contract.reversibility, Reversibility::Compensable { .. }));
    let is_undone_by_hand = has_undo && run.row.state == State::Abandoned && !run.has_confirmed_pivot();
    is_undone || is_undone_by_hand || step.output().is_none()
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

/// Returns the name and the digest of the call's `once` key, if the call has an effect that counts for it.
fn once_key_of_effect(context: &Context, run: &Run, call: CallNumber) -> Option<(&'static str, String)> {
    let step = run.step(call)?;
    let once = context.declarations(run)?.once.get(&*step.step)?;
    if !context.has_effect(run, call) || is_outside_claims(context, (run.id, call)) {
        return None;
    }
    // A run pays an invoice and is archived. When the claim's `ttl` has passed, the invoice can be paid again.
    let expiry = step.intended.plus(once.remembered.unwrap_or(REMEMBERED));
    if context.is_archived(run.id) && expiry <= context.now() {
        return None;
    }
    let evidence = step.needs.iter().chain(&step.consumes);
    let evidence = Vec::from_iter(evidence.filter_map(|call| Some((*call, run.step(*call)?.output()?.clone()))));
    let inputs = InputReader::new(run.id, &step.inputs, &evidence).ok()?;
    Some((once.name, once.key(&run.tenant, &inputs).ok()?))
}

/// Whether no claim can cover the call's effect. A worker without `once` has sent it, for example, or an operator has
/// reversed it by hand and released its claim.
fn is_outside_claims(context: &Context, call: Call) -> bool {
    let record = context.record();
    record.unclaimed.contains(&call) || record.uncounted.contains(&call)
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

/// Records which effects count for their `once` keys after this append.
pub(super) fn note_append(context: &Context, run: &Run, append: &Append, generation: Generation) {
    let is_denied = |call| run.claim(call).is_some_and(|claim| matches!(claim.status, ClaimStatus::Denied { .. }));
    // An old worker has sent a step without a claim, and a new worker continues the run. By the time that it suspends
    // or ends the run, it has taken the claim, or has been denied it.
    let suspends_or_ends = matches!(append.then, LeaseAction::Release(due) if due != Due::Now);
    if generation == Generation::New && suspends_or_ends {
        context.record().unclaimed.retain(|(id, call)| *id != run.id || is_denied(*call));
    }
    // A claim is denied, and an operator marks the call as applied, so that it stands for the holder's effect. The
    // world gets an effect to agree with the journal, but that one is no duplicate.
    for pair in append.entries.windows(2) {
        let is_marked_applied = pair[0].kind == "review_settled" && pair[1].kind == "step_done";
        if is_marked_applied
            && let Some(call) = pair[1].call
            && is_denied(call)
            && !context.has_effect(run, call)
        {
            context.record().uncounted.insert((run.id, call));
            context.world.restore(&context.world_key(run, call));
        }
    }
}
