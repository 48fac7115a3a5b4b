//! The actions that a review offers. They follow from the step's contract, so an unsafe retry is never offered.

use super::undo::can_undo;
use crate::contract::StepContract;
use crate::journal::{Action, Reason, Run, RunPhase};
use crate::run::CallNumber;

/// Returns the actions for a quarantined run. None of them needs a readable journal or a known definition.
pub fn actions_aside(reason: Reason) -> Vec<Action> {
    match reason {
        Reason::CrashLoop => vec![Action::Retry, Action::Escalate, Action::Abandon],
        // The engine already retries runs that are quarantined for other reasons, so a manual retry would not help.
        _ => vec![Action::Escalate, Action::Abandon],
    }
}

/// Returns the actions for a review, in the order in which an operator should consider them.
pub fn legal_actions(
    reason: Reason,
    run: &Run,
    call: Option<CallNumber>,
    contract: Option<&StepContract>,
) -> Vec<Action> {
    available_actions(reason, run, call, contract, false)
}

/// Like [`legal_actions`], but if `key_expired` is set, a step in doubt is not offered a retry.
pub(super) fn available_actions(
    reason: Reason,
    run: &Run,
    call: Option<CallNumber>,
    contract: Option<&StepContract>,
    key_expired: bool,
) -> Vec<Action> {
    let mut actions = Vec::new();
    let forward = call.map_or(run.phase == RunPhase::Forward, |call| run.goes_forward(call));
    let step = call.and_then(|call| run.step(call));
    let (Some(step), Some(contract)) = (step, contract) else {
        // An unwind that could not acquire its `exclusive` key can be retried, although its review names no step.
        if forward || call.is_none() && reason == Reason::UndoFailed {
            actions.push(Action::Retry);
        }
        if forward && !run.past_pivot() {
            actions.push(Action::Compensate);
        }
        actions.extend([Action::Escalate, Action::Abandon]);
        return actions;
    };
    if run.is_leftover_review(call, reason) {
        return step.leftover_actions();
    }
    let denied = call.filter(|call| run.reviewed_conflict(*call, reason).is_some());
    if let Some(claim) = denied.and_then(|call| run.claim(call)) {
        return super::once::actions(step, contract, claim.status);
    }
    if step.is_undo_under_review(reason) {
        // An abandoned child has ended, so its undo cannot be retried.
        if !contract.is_irreversible() && step.child.is_none() {
            actions.push(Action::Retry);
        }
        actions.push(Action::MarkUndone);
    } else {
        // A child reports its own outcome, so it is never checked.
        if contract.verification.is_some() && step.doubt.is_some() && step.child.is_none() {
            actions.push(Action::Verify);
        }
        if forward && step.child.is_none() && (contract.may_be_sent_again() && !key_expired || step.doubt.is_none()) {
            actions.push(Action::Retry);
        }
        // A transactional step that did not commit has no effect to undo or to mark as applied.
        let is_uncommitted = step.transactional && step.output().is_none();
        if can_undo(step, contract) && !is_uncommitted && step.child.is_none() && !run.past_pivot() {
            actions.push(Action::Compensate);
        }
        actions.extend((!is_uncommitted).then_some(Action::MarkApplied));
        actions.push(Action::MarkNotApplied);
    }
    actions.extend([Action::Escalate, Action::Abandon]);
    actions
}
