//! The actions that a review offers. They follow from the step's contract, so an unsafe retry is never offered.
//!
//! Every review here offers `escalate` and `abandon`. The first row that describes it gives its other actions, and the
//! function of that row has their conditions:
//!
//! | the review is about | it may also offer |
//! | --- | --- |
//! | the whole run | `retry`, `compensate` |
//! | a leftover, which a successful body may not keep | `compensate`, `mark_applied`, `mark_undone`, `retry` |
//! | a call whose `once` claim was denied | `mark_not_applied`, `retry`, `mark_applied`, `mark_undone` |
//! | an undo | `retry`, `mark_undone` |
//! | a step without a result | `verify`, `retry`, `compensate`, `mark_applied`, `mark_not_applied` |
//!
//! If a `retriable` step must not fail because of a pivot, the code that opens the review then removes the action that
//! would make it fail: `mark_not_applied` for a denied claim, and otherwise `compensate`.
//!
//! The list is fixed when the review opens. `review_decisions` says when an offered action is refused after all, and
//! `answers` has the reviews that ask a person for a signal.

use crate::contract::StepContract;
use crate::decide::undo::can_undo;
use crate::journal::{Action, Reason, Run, RunPhase, StepState};
use crate::run::CallNumber;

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
pub(crate) fn available_actions(
    reason: Reason,
    run: &Run,
    call: Option<CallNumber>,
    contract: Option<&StepContract>,
    key_expired: bool,
) -> Vec<Action> {
    let step = call.and_then(|call| run.step(call));
    let (Some(call), Some(step), Some(contract)) = (call, step, contract) else {
        return for_whole_run(reason, run, call);
    };
    if run.is_leftover_review(Some(call), reason) {
        return step.leftover_actions();
    }
    if run.reviewed_conflict(call, reason).is_some()
        && let Some(claim) = run.claim(call)
    {
        return crate::decide::attempts::once::actions(step, contract, claim.status);
    }
    if step.is_undo_under_review(reason) {
        return for_undo(step, contract);
    }
    for_step(run, call, step, contract, key_expired)
}

/// The review names no step that the definition has, as when the body panics or the journal is full.
fn for_whole_run(reason: Reason, run: &Run, call: Option<CallNumber>) -> Vec<Action> {
    let goes_forward = match call {
        Some(call) => run.goes_forward(call),
        None => run.phase == RunPhase::Forward,
    };
    // An unwind that could not acquire its `exclusive` key has failed at no particular step, and can try again.
    let is_blocked_unwind = call.is_none() && reason == Reason::UndoFailed;

    let mut actions = Vec::new();
    if goes_forward || is_blocked_unwind {
        actions.push(Action::Retry);
    }
    if goes_forward && !run.past_pivot() {
        actions.push(Action::Compensate);
    }
    actions.extend([Action::Escalate, Action::Abandon]);
    actions
}

/// An undo has failed, was refused, or is not safe to send.
fn for_undo(step: &StepState, contract: &StepContract) -> Vec<Action> {
    // The undo of a child comes to review when the child was abandoned. It has ended, and can undo nothing more.
    let is_child = step.child.is_some();

    let mut actions = Vec::new();
    if !contract.is_irreversible() && !is_child {
        actions.push(Action::Retry);
    }
    actions.extend([Action::MarkUndone, Action::Escalate, Action::Abandon]);
    actions
}

/// A step is in doubt, or keeps failing.
fn for_step(run: &Run, call: CallNumber, step: &StepState, contract: &StepContract, key_expired: bool) -> Vec<Action> {
    // A child reports its own outcome and undoes its own effects. Its parent cannot check, retry or undo it.
    let is_child = step.child.is_some();
    let is_in_doubt = step.doubt.is_some();
    // A charge has timed out, and may exist. Another request is safe only if the service will not apply it twice.
    let is_safe_to_send = !is_in_doubt || (contract.may_be_sent_again() && !key_expired);
    // A transactional step that did not commit has no effect to undo or to mark as applied.
    let is_uncommitted = step.transactional && step.output().is_none();

    let mut actions = Vec::new();
    if !is_child && is_in_doubt && contract.verification.is_some() {
        actions.push(Action::Verify);
    }
    if !is_child && is_safe_to_send && run.goes_forward(call) {
        actions.push(Action::Retry);
    }
    if !is_child && !is_uncommitted && can_undo(step, contract) && !run.past_pivot() {
        actions.push(Action::Compensate);
    }
    if !is_uncommitted {
        actions.push(Action::MarkApplied);
    }
    actions.extend([Action::MarkNotApplied, Action::Escalate, Action::Abandon]);
    actions
}

/// Returns the actions for a quarantined run. None of them needs a readable journal or a known definition.
pub fn actions_aside(reason: Reason) -> Vec<Action> {
    match reason {
        Reason::CrashLoop => vec![Action::Retry, Action::Escalate, Action::Abandon],
        // The engine already retries runs that are quarantined for other reasons, so a manual retry would not help.
        _ => vec![Action::Escalate, Action::Abandon],
    }
}
