//! If a part or a group of branches fails, its compensable effects must not remain when the run completes. Every
//! exploration checks this, even without events.

use crate::context::Context;
use crate::runs::Runs;
use saga_model::decide::{BodyState, Next, recorded_answer};
use saga_model::journal::{End, Run};
use saga_model::run::CallNumber;

pub(crate) fn check(context: &Context, runs: &Runs) -> Option<String> {
    runs.iter().filter(|run| matches!(run.ended(), Some(End::Completed { .. }))).find_map(|run| {
        let definition = context.declarations(run)?.definition;
        let remaining_step = |call: CallNumber| {
            let step = run.step(call).filter(|step| step.output().is_some())?;
            (step.undone.is_none() && step.consumed_by.is_none() && !run.has_lost(call)).then_some(step)
        };
        let mut left =
            take_failed_calls(context, run).into_iter().filter_map(|call| Some((call, remaining_step(call)?)));
        let (call, step) =
            left.find(|(_, step)| definition.step(&step.step).is_some_and(|step| step.is_compensable()))?;
        let mut later = run.steps().filter(|(other, _)| *other > call && remaining_step(*other).is_some());
        let again = later.find(|(_, other)| other.step == step.step && other.inputs.same_value(&step.inputs));
        let consequence = match again {
            Some((again, _)) => format!("it took effect again as call {again}"),
            None => "the run completed and kept it".to_owned(),
        };
        Some(format!(
            "`{}` ({call}) completed in a part or in branches that then failed, and {consequence}: \
             wrap them in `undo_on_error!`; if the effect is meant to stay, add `allow(half_done)` to the saga \
             or part",
            step.step
        ))
    })
}

/// Replays the body to find the calls of failed parts and branches. The journal does not record their boundaries.
fn take_failed_calls(context: &Context, run: &Run) -> Vec<CallNumber> {
    let Some(build) = context.declarations(run).and_then(|saga| saga.body_with_compounds) else { return Vec::new() };
    let mut body = build(run.id, run.inputs.clone());
    body.set_history(run);
    if let Some(old) = context.old_declarations(run).filter(|old| old.definition.fingerprint() == run.fingerprint) {
        body.set_part_versions(old.part_versions.clone());
    }
    while let BodyState::Pending(requests) = body.poll()
        && let Some(Next::Answer(call, answer)) = recorded_answer(run, requests)
    {
        body.answer(call, answer);
    }
    body.take_failed_calls()
}
