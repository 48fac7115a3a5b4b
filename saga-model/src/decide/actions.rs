//! Which decisions are offered for a review: they follow from the step's class. There is no "retry everything".

use crate::contract::{Needs, Reversibility, StepContract};
use crate::journal::{Action, Reason, Run, RunPhase};
use crate::run::CallNumber;

/// The decisions that may be taken about a quarantined run. None of them needs its journal to be readable, or its
/// definition to be known.
pub fn actions_aside(reason: Reason) -> Vec<Action> {
    match reason {
        Reason::CrashLoop => vec![Action::Retry, Action::Escalate, Action::Abandon],
        // The run is tried again by itself; what is broken or missing does not mend because a person asks once more.
        _ => vec![Action::Escalate, Action::Abandon],
    }
}

/// The decisions that may be taken, in the order in which they should be considered.
pub fn legal_actions(
    reason: Reason,
    run: &Run,
    call: Option<CallNumber>,
    contract: Option<&StepContract>,
) -> Vec<Action> {
    available_actions(reason, run, call, contract, false)
}

/// The same at one moment: whether the other side may have forgotten the key of the step by then. Nothing is sent on a guess, whoever asks for it.
pub(super) fn available_actions(
    reason: Reason,
    run: &Run,
    call: Option<CallNumber>,
    contract: Option<&StepContract>,
    forgotten: bool,
) -> Vec<Action> {
    let mut actions = Vec::new();
    let forward = call.map_or(run.phase == RunPhase::Forward, |call| run.goes_forward(call));
    let step = call.and_then(|call| run.step(call));
    let (Some(step), Some(contract)) = (step, contract) else {
        // An unwind that could not take its key is about no step.
        if forward || call.is_none() && reason == Reason::UndoFailed {
            actions.push(Action::Retry);
        }
        if forward && !run.past_pivot() {
            actions.push(Action::Compensate);
        }
        actions.extend([Action::Escalate, Action::Abandon]);
        return actions;
    };
    let undoing =
        matches!(reason, Reason::UndoFailed | Reason::UndoRefused) || step.neutralise || step.undo.started > 0;
    if undoing {
        // A child that a person gave up says nothing more: there is nobody to ask again.
        if !contract.is_irreversible() && step.child.is_none() {
            actions.push(Action::Retry);
        }
        actions.push(Action::MarkUndone);
    } else {
        // A child is never checked: it says itself how it ended.
        if contract.verification.is_some() && step.doubt.is_some() && step.child.is_none() {
            actions.push(Action::Verify);
        }
        if forward && step.child.is_none() && (contract.may_be_sent_again() && !forgotten || step.doubt.is_none()) {
            actions.push(Action::Retry);
        }
        let can_be_undone = match contract.reversibility {
            Reversibility::Compensable { needs: Needs::Nothing } => true,
            Reversibility::Compensable { needs: Needs::Output } => step.output().is_some(),
            _ => false,
        };
        // What did not commit is not there: there is nothing to undo, and nothing that somebody could have found.
        let is_nowhere = step.transactional && step.output().is_none();
        if can_be_undone && !is_nowhere && step.child.is_none() && !run.past_pivot() {
            actions.push(Action::Compensate);
        }
        actions.extend((!is_nowhere).then_some(Action::MarkApplied));
        actions.push(Action::MarkNotApplied);
    }
    actions.extend([Action::Escalate, Action::Abandon]);
    actions
}
