//! The effects of parts and groups of branches that fail halfway.

use crate::context::Context;
use crate::runs::Runs;
use saga_model::contract::StepContract;
use saga_model::decide::{BodyState, Next, recorded_answer};
use saga_model::journal::{End, Run, StepState};
use saga_model::run::CallNumber;

/// A completed run has no compensable effect left from a part or a group of branches that has failed.
pub(crate) fn check(context: &Context, runs: &Runs) -> Option<String> {
    let mut completed = runs.iter().filter(|run| matches!(run.ended(), Some(End::Completed { .. })));
    completed.find_map(|run| check_run(context, run))
}

fn check_run(context: &Context, run: &Run) -> Option<String> {
    let definition = context.declarations(run)?.definition;
    for call in calls_of_failed_compounds(context, run) {
        let Some(step) = run.step(call) else { continue };
        if remains(run, call, step) && definition.step(&step.step).is_some_and(StepContract::is_compensable) {
            return Some(describe(run, call, step));
        }
    }
    None
}

/// Whether the step has completed, and has been neither undone nor consumed, nor lost a race.
fn remains(run: &Run, call: CallNumber, step: &StepState) -> bool {
    step.output().is_some() && step.undone.is_none() && step.consumed_by.is_none() && !run.has_lost(call)
}

fn describe(run: &Run, call: CallNumber, step: &StepState) -> String {
    let mut later = run.steps().filter(|(other, state)| *other > call && remains(run, *other, state));
    let repetition = later.find(|(_, other)| other.step == step.step && other.inputs.same_value(&step.inputs));
    let consequence = match repetition {
        Some((again, _)) => format!("it took effect again as call {again}"),
        None => "the run completed and kept it".to_owned(),
    };
    format!(
        "`{}` ({call}) completed in a part or in branches that then failed, and {consequence}: \
         wrap them in `undo_on_error!`; if the effect is meant to stay, add `allow(half_done)` to the saga \
         or part",
        step.step
    )
}

/// Replays the body to find the calls of failed parts and branches. The journal does not record their boundaries.
fn calls_of_failed_compounds(context: &Context, run: &Run) -> Vec<CallNumber> {
    let Some(build) = context.declarations(run).and_then(|saga| saga.body_with_compounds) else { return Vec::new() };
    let mut body = build(run.id, run.inputs.clone());
    body.set_history(run);
    if let Some(old) = context.old_declarations(run)
        && old.definition.fingerprint() == run.fingerprint
    {
        body.set_part_versions(old.part_versions.clone());
    }
    while let BodyState::Pending(requests) = body.poll()
        && let Some(Next::Answer(call, answer)) = recorded_answer(run, requests)
    {
        body.answer(call, answer);
    }
    body.take_failed_calls()
}
