//! At the end of a schedule, the world has exactly the effects that the journal records.

use super::end::End;
use crate::context::Context;
use saga_model::contract::{Idempotency, Reversibility, StepContract};
use saga_model::decide::State;
use saga_model::definition::Definition;
use saga_model::journal::{Phase, StepState, StepStatus};
use saga_model::run::CallNumber;

/// One call of a step, as the journal and the world have it.
struct Effect<'a> {
    end: &'a End,
    call: CallNumber,
    step: &'a StepState,
    contract: &'a StepContract,
    /// The key under which the world records the effect.
    key: &'a str,
    /// How many times the effect exists in the world.
    count: u32,
}

/// Compares each step of the run with the world.
pub(super) fn check(context: &Context, end: &End, definition: &Definition) -> Option<String> {
    for (call, step) in end.run.steps().filter(|(_, step)| step.child.is_none()) {
        let Some(contract) = definition.step(&step.step) else { continue };
        if let Some(violation) = check_undone_at_most_once(end, call, step) {
            return Some(violation);
        }
        let key = context.world_key(&end.run, call);
        let effect = Effect { end, call, step, contract, key: &key, count: end.world.count(&key) };
        if effect.count == 0 && (was_deleted_by_another_undo(&effect) || was_lost_by_provider(context, &effect)) {
            continue;
        }
        if let Some(violation) = check_effect(&effect) {
            return Some(format!("`{}` ({call}): {violation}{}", step.step, hint(&effect)));
        }
    }
    None
}

/// An undo takes effect at most once.
fn check_undone_at_most_once(end: &End, call: CallNumber, step: &StepState) -> Option<String> {
    let times = end.world.count(&end.world.sent_as(&end.run.key(call, Phase::Undo)));
    if times > 1 {
        return Some(format!(
            "the undo of {} ({call}) took effect {times} times: an undo is retried after a lost reply, so let the \
             remote service deduplicate by `cx.undo_key()`",
            step.step
        ));
    }
    None
}

/// One step creates an account and another one renames it. The undo of the first deletes the account, and the new name
/// with it. That is fine, unless a completed run relies on the write.
fn was_deleted_by_another_undo(&Effect { end, contract, key, .. }: &Effect<'_>) -> bool {
    let is_needed = end.state == State::Completed && contract.reversibility != Reversibility::Kept;
    !is_needed && end.world.resources(|resources| resources.was_removed_by_another(key))
}

/// A provider confirms a payment, and later reports that it has failed. `reviews` checks that a person is told.
fn was_lost_by_provider(context: &Context, effect: &Effect<'_>) -> bool {
    context.record().missing.contains(&(effect.end.run.id, effect.call))
}

/// Returns advice for the end of a violation's message, which may be empty.
fn hint(&Effect { end, contract, key, count, .. }: &Effect<'_>) -> &'static str {
    let is_unknown_to_world = count == 0 && end.world.sent(key) == 0;
    if is_unknown_to_world && end.world.is_network_user(contract.function()) {
        ": let the fake call `world.apply` with the step's key, or with the ID of the record"
    } else {
        end.world.resources(|resources| resources.hint(key))
    }
}

fn check_effect(effect: &Effect<'_>) -> Option<String> {
    if effect.contract.is_read_only() {
        return check_read_only(effect);
    }
    if let Some(violation) = check_at_most_once(effect) {
        return Some(violation);
    }
    if let Some(violation) = check_irreversible(effect) {
        return Some(violation);
    }
    if let Some(violation) = check_losing_branch(effect) {
        return Some(violation);
    }
    if effect.step.undone.is_some() {
        return check_undone(effect);
    }
    match effect.step.status {
        StepStatus::Done { .. } if may_or_may_not_exist(effect) => None,
        StepStatus::Done { .. } => check_done(effect).or_else(|| check_unwound(effect)),
        StepStatus::Failed { .. } => check_failed(effect),
        StepStatus::Open => check_open(effect),
    }
}

/// A read-only step has no effect.
fn check_read_only(effect: &Effect<'_>) -> Option<String> {
    if effect.count > 0 {
        return Some("the step is declared `read_only`, but it has an effect".to_owned());
    }
    None
}

/// A step takes effect at most once.
fn check_at_most_once(&Effect { contract, count, .. }: &Effect<'_>) -> Option<String> {
    if count <= 1 {
        return None;
    }
    let check_may_lag = contract.verification.is_some_and(|verification| !verification.declares_settle());
    let declaration = match contract.idempotency {
        Idempotency::NotIdempotent if check_may_lag => {
            "must not be sent twice; if its check can lag, declare the maximum lag with `settle = \"..\"`"
        }
        Idempotency::NotIdempotent => "must not be sent twice",
        _ => "is declared idempotent",
    };
    Some(format!("it took effect {count} times, but the step {declaration}"))
}

/// A run that has an irreversible effect is not unwound.
fn check_irreversible(&Effect { end, contract, count, .. }: &Effect<'_>) -> Option<String> {
    if count > 0 && contract.is_irreversible() && end.run.cause.is_some() {
        return Some("its irreversible effect exists, but the run was unwound".to_owned());
    }
    None
}

/// The effects of a branch that has lost a race are undone.
fn check_losing_branch(&Effect { end, call, step, contract, count, .. }: &Effect<'_>) -> Option<String> {
    let needs_undo = count > 0 && end.run.has_lost(call) && contract.is_compensable() && step.is_unsettled();
    if !needs_undo {
        return None;
    }
    // A run can still get to this undo if a review has stopped it, or if it is undoing another call.
    let has_moved_on = matches!(end.state, State::Completed | State::Waiting) && end.run.open_undos().next().is_none();
    if has_moved_on {
        return Some("its branch lost the race, but its effect was not undone".to_owned());
    }
    None
}

/// An effect that the journal records as undone does not exist.
fn check_undone(effect: &Effect<'_>) -> Option<String> {
    if effect.count == 0 {
        return None;
    }
    let message = "the journal records the effect as undone, but it exists: the step's request arrived after the \
                   undo, and the remote service accepted it. Make the service refuse the key after an undo, or \
                   raise the step's `timeout`: after an unknown outcome, the undo waits for that time plus \
                   `settle`";
    Some(message.to_owned())
}

/// Whether the journal cannot tell if the effect of a completed step still exists.
fn may_or_may_not_exist(&Effect { end, call, step, count, .. }: &Effect<'_>) -> bool {
    // A refund times out, and the run stops before it learns the outcome.
    let is_stopped =
        matches!(end.state, State::Review | State::Abandoned) || end.run.paused().is_some() || end.waits_for_a_recall();
    if is_stopped && step.undo.started > 0 {
        return true;
    }
    // A capture consumes an authorisation, and is refunded. The refund may remove the authorisation too.
    count == 0 && end.run.steps().any(|(_, other)| other.undone.is_some() && other.consumes.contains(&call))
}

/// The effect of a completed step exists, unless a later step has consumed it.
fn check_done(&Effect { step, count, .. }: &Effect<'_>) -> Option<String> {
    if count == 0 && step.consumed_by.is_none() {
        return Some("the journal records the step as done, but its effect does not exist".to_owned());
    }
    None
}

/// An unwind undoes each completed step that has an undo and is not kept.
fn check_unwound(&Effect { end, step, contract, .. }: &Effect<'_>) -> Option<String> {
    if !end.is_unwound() || !contract.is_compensable() || step.kept {
        return None;
    }
    // A capture that consumes an authorisation becomes responsible for it, unless the capture is itself undone.
    let consumer = step.consumed_by.and_then(|consumer| end.run.step(consumer));
    if consumer.is_some_and(|consumer| consumer.undone.is_none()) {
        return None;
    }
    Some("the run was unwound, but this effect was not undone".to_owned())
}

/// A step that has failed has no effect.
fn check_failed(&Effect { contract, count, .. }: &Effect<'_>) -> Option<String> {
    // Some contracts allow the body to see a failure while the outcome is still unknown.
    if count > 0 && !contract.may_be_left_unknown() {
        return Some("the body was told that the step failed, but its effect exists".to_owned());
    }
    None
}

/// A run does not end while a step without an outcome has an effect that is not kept.
fn check_open(&Effect { end, step, count, .. }: &Effect<'_>) -> Option<String> {
    // An operator who abandons a run accepts its effects.
    let has_ended_by_itself = end.state.is_terminal() && end.state != State::Abandoned;
    if has_ended_by_itself && count > 0 && !step.kept {
        return Some("the run ended with this effect unaccounted for".to_owned());
    }
    None
}
