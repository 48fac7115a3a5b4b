//! `requires`, `provisional`, `keeps` and pivots hold in the world.
//!
//! The journal supplies only the calls and their arguments. The engine's conclusions from it are what is being tested.

use crate::context::Context;
use crate::record::Rollout;
use crate::runs::{RunSnapshot, Runs};
use saga_engine::Declarations;
use saga_model::contract::StepContract;
use saga_model::decide::State;
use saga_model::journal::{CallState, Phase, Run, ValueKind};
use saga_model::run::CallNumber;

/// A step is first sent only while the effects that it `requires` exist.
pub(super) fn check_requirements(context: &Context, run: &Run, contract: &StepContract) -> Option<String> {
    let is_met = |name: &str| has_step_in_effect(context, run, name) || has_lost_undo(context, run, name);
    let unmet = contract.requirements().find(|alternatives| !alternatives.iter().any(|step| is_met(step.name)))?;
    let required = Vec::from_iter(unmet.iter().map(|step| step.name)).join("` or `");
    Some(format!("it requires `{required}`, but no such effect exists"))
}

/// A run cancels its booking, a restore erases that undo, and a worker that has not read the recovery continues the
/// run. That worker cannot know that the booking is gone. `restores` requires that a person is told about the run.
fn has_lost_undo(context: &Context, run: &Run, name: &str) -> bool {
    let Some(mut backups) = context.backups() else { return false };
    let Some(loss) = backups.loss_of_unaware_worker() else { return false };
    run.steps().any(|(call, step)| step.step == name && loss.requests.contains(&run.key(call, Phase::Undo)))
}

/// Once an irreversible effect exists, no unwind, rewind or `undo` in the body undoes a step.
///
/// The engine may still undo a losing branch, an effect in doubt, or a leftover.
pub(super) fn check_undo_after_pivot(context: &Context, run: &Run, undone: CallNumber) -> Option<String> {
    let pivot = pivot(context, run)?;
    let requests_the_undo =
        |call: &CallState| matches!(call, CallState::Value(value) if value.kind() == ValueKind::Undo(undone));
    let is_requested_by_body = run.calls.iter().skip(pivot.0 as usize).any(requests_the_undo);
    if is_requested_by_body || run.cause.is_some() || run.is_rewound(undone) {
        return Some(format!("the irreversible effect of call {pivot} exists"));
    }
    None
}

/// A completed run has consumed or undone each effect that its declarations do not allow to remain.
pub(crate) fn check_leftovers(context: &Context, runs: &Runs) -> Option<String> {
    for run in runs.iter().filter(|run| run.row.state == State::Completed) {
        for (call, step) in run.steps() {
            if may_remain_in_any_version(context, run, &step.step) {
                continue;
            }
            // If the call is a child, its effects are those of the child's calls.
            let calls = runs.calls_below(run.id, &|other| other == call);
            let is_left = calls.into_iter().any(|(owner, call)| can_still_be_undone(context, owner, call));
            let is_kept_by_operator = context.record().kept.contains(&(run.id, call));
            if is_left && !is_kept_by_operator {
                return Some(format!(
                    "`{}` completed, but the effect of `{}` ({call}) is neither consumed, undone nor kept",
                    run.saga, step.step
                ));
            }
        }
    }
    None
}

/// A deploy can change `keeps` or `provisional`, and either version may have completed the run.
fn may_remain_in_any_version(context: &Context, run: &Run, step: &str) -> bool {
    let Some(new) = context.declarations(run) else { return true };
    if may_remain(context, new, run, step) {
        return true;
    }
    let had_old_workers = context.record().rollout != Rollout::None;
    had_old_workers && context.old_declarations(run).is_some_and(|old| may_remain(context, old, run, step))
}

/// Whether these declarations allow the run to complete while the step's effect exists.
fn may_remain(context: &Context, declared: &Declarations, run: &Run, step: &str) -> bool {
    let Some(contract) = declared.definition.step(step).filter(|contract| contract.is_compensable()) else {
        return true;
    };
    let mut keeps = declared.keeps.iter().filter(|keep| keep.step == step).peekable();
    if keeps.peek().is_some() {
        return keeps.any(|keep| keep.condition.is_none_or(|condition| has_step_in_effect(context, run, condition)));
    }
    if contract.is_provisional() {
        return false;
    }
    // A turn reserves a seat and continues as a new turn, which cannot undo that. The effect needs `keeps`, unless the
    // turn's pivot has already made it final.
    run.next_turn.is_none() || pivot(context, run).is_some()
}

fn can_still_be_undone(context: &Context, run: &RunSnapshot, call: CallNumber) -> bool {
    // An operator who abandons a child accepts its effects.
    run.row.state != State::Abandoned
        && context.contract(run, call).is_some_and(StepContract::is_compensable)
        && context.has_effect(run, call)
        && !is_consumed(context, run, call)
}

/// Returns the first irreversible call that has taken effect. `base` reports one whose effect the run does not know of.
fn pivot(context: &Context, run: &Run) -> Option<CallNumber> {
    let is_irreversible = |name| context.contract_named(run, name).is_some_and(StepContract::is_irreversible);
    let confirmed = run.steps().filter(|(_, step)| step.output().is_some() && is_irreversible(&step.step));
    confirmed.map(|(call, _)| call).find(|call| is_in_effect(context, run, *call))
}

fn has_step_in_effect(context: &Context, run: &Run, name: &str) -> bool {
    run.steps().any(|(call, step)| step.step == name && is_in_effect(context, run, call))
}

/// Whether the run may rely on the call's effect.
fn is_in_effect(context: &Context, run: &Run, call: CallNumber) -> bool {
    // A child or a read-only step has no effect of its own in the world, so the journal decides.
    if context.contract(run, call).is_none_or(StepContract::is_read_only) {
        return run.step(call).is_some_and(|step| step.output().is_some() && step.undone.is_none());
    }
    // A provider loses a payment that it has confirmed. The run is not to blame for relying on that confirmation.
    let was_lost_by_provider = context.record().missing.contains(&(run.id, call));
    was_lost_by_provider || context.has_effect(run, call) || is_consumed(context, run, call)
}

/// Whether a later step has replaced the call's effect with its own, as a capture replaces an authorisation.
fn is_consumed(context: &Context, run: &Run, call: CallNumber) -> bool {
    run.steps().any(|(consumer, step)| step.consumes.contains(&call) && is_in_effect(context, run, consumer))
}
