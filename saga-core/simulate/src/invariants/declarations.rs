//! `requires`, `provisional`, `keeps` and pivots hold in the world.
//!
//! The journal supplies only the calls and their arguments. The engine's conclusions from it are what is being tested.

use crate::context::Context;
use crate::record::Rollout;
use crate::runs::{RunSnapshot, Runs};
use saga_engine::Declarations;
use saga_engine::authoring::AttemptCx;
use saga_model::contract::StepContract;
use saga_model::decide::State;
use saga_model::journal::{CallState, Phase, Run, ValueKind};
use saga_model::run::CallNumber;

/// Whether the run may rely on the call's effect. A consumer may have replaced it, or the provider may have lost it.
fn stands(context: &Context, run: &Run, call: CallNumber) -> bool {
    if context.contract(run, call).is_none_or(StepContract::is_read_only) {
        // A child or a read-only step has no effect of its own in the world.
        return run.step(call).is_some_and(|step| step.output().is_some() && step.undone.is_none());
    }
    let is_missing = context.record().missing.contains(&(run.id, call));
    is_missing || context.has_effect(run, call) || is_consumed(context, run, call)
}

fn is_consumed(context: &Context, run: &Run, call: CallNumber) -> bool {
    run.steps().any(|(consumer, step)| step.consumes.contains(&call) && stands(context, run, consumer))
}

fn has_standing(context: &Context, run: &Run, name: &str) -> bool {
    run.steps().any(|(call, step)| step.step == name && stands(context, run, call))
}

/// Returns whether a restore has erased an undo of the step, and the running worker cannot know that. It may then rely on
/// the effect, but the invariants of restores require that its run is named.
fn has_lost_undo(context: &Context, run: &Run, name: &str) -> bool {
    let mut backups = context.backups();
    let Some(loss) = backups.as_mut().and_then(|backups| backups.loss_of_unaware_worker()) else { return false };
    run.steps().any(|(call, step)| step.step == name && loss.requests.contains(&run.key(call, Phase::Undo)))
}

/// Returns the first irreversible call that has taken effect. `base` reports one whose effect the run does not know of.
fn pivot(context: &Context, run: &Run) -> Option<CallNumber> {
    let is_irreversible = |name| context.contract_named(run, name).is_some_and(StepContract::is_irreversible);
    let confirmed = run.steps().filter(|(_, step)| step.output().is_some() && is_irreversible(&step.step));
    confirmed.map(|(call, _)| call).find(|call| stands(context, run, *call))
}

pub(super) fn check_attempt(
    context: &Context,
    run: &Run,
    contract: &StepContract,
    phase: Phase,
    cx: &AttemptCx,
) -> Option<String> {
    match phase {
        Phase::Forward if cx.attempt == 1 => {
            let is_met = |name: &str| has_standing(context, run, name) || has_lost_undo(context, run, name);
            let unmet = contract.requirements().find(|any| !any.iter().any(|step| is_met(step.name)))?;
            let required = Vec::from_iter(unmet.iter().map(|step| step.name)).join("` or `");
            Some(format!("it requires `{required}`, but no such effect exists"))
        }
        // Past the pivot, the engine may still undo a losing branch, an effect in doubt, or a leftover.
        Phase::Undo => {
            let pivot = pivot(context, run)?;
            let requests_it =
                |call: &CallState| matches!(call, CallState::Value(value) if value.kind() == ValueKind::Undo(cx.call));
            let is_requested = run.calls.iter().skip(pivot.0 as usize).any(requests_it);
            (is_requested || run.cause.is_some() || run.is_rewound(cx.call))
                .then(|| format!("the irreversible effect of call {pivot} exists"))
        }
        _ => None,
    }
}

pub(crate) fn check_leftovers(context: &Context, runs: &Runs) -> Option<String> {
    let has_old_workers = context.record().rollout != Rollout::None;
    runs.iter().filter(|run| run.row.state == State::Completed).find_map(|run| {
        // Either version may have completed the run.
        let versions = [Some(context.declarations(run)?), context.old_declarations(run).filter(|_| has_old_workers)];
        let (call, step) = run.steps().find(|(call, step)| {
            versions.iter().flatten().all(|declared| !may_remain(context, declared, run, &step.step))
                && runs
                    .calls_below(run.id, &|other| other == *call)
                    .into_iter()
                    .any(|(run, call)| is_open(context, run, call))
                && !context.record().kept.contains(&(run.id, *call))
        })?;
        Some(format!(
            "`{}` completed, but the effect of `{}` ({call}) is neither consumed, undone nor kept",
            run.saga, step.step
        ))
    })
}

/// Whether the call has an effect that can still be undone. An operator who abandons a run accepts its effects.
fn is_open(context: &Context, run: &RunSnapshot, call: CallNumber) -> bool {
    run.row.state != State::Abandoned
        && context.contract(run, call).is_some_and(StepContract::is_compensable)
        && context.has_effect(run, call)
        && !is_consumed(context, run, call)
}

fn may_remain(context: &Context, declared: &Declarations, run: &Run, step: &str) -> bool {
    let Some(contract) = declared.definition.step(step).filter(|contract| contract.is_compensable()) else {
        return true;
    };
    let mut keeps = declared.keeps.iter().filter(|keep| keep.step == step).peekable();
    if keeps.peek().is_some() {
        return keeps.any(|keep| keep.condition.is_none_or(|condition| has_standing(context, run, condition)));
    }
    !contract.is_provisional() && (run.next_turn.is_none() || pivot(context, run).is_some())
}
