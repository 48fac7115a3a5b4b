//! Folds review decisions, and validates that a review offers only actions that the fold can apply.

use super::entry_fields::Phase;
use super::review::{Action, Decision, Reason, ReviewKind};
use super::state::{Attempts, RetryCause, Run, RunPhase, StepState, StepStatus};
use crate::run::CallNumber;

impl Run {
    pub(super) fn settle_review(&mut self, number: u32, request: u64, decision: &Decision) -> Result<(), &'static str> {
        if ReviewKind::of(number) != ReviewKind::Blocking {
            // The fold does not track non-blocking or quarantine reviews. The entry only records the decision.
            self.inbox_taken.push(request);
            return Ok(());
        }
        let Some(review) = self.reviews.iter_mut().find(|review| review.number == number && review.open) else {
            return Err("that review is not open");
        };
        if !review.actions.contains(&decision.action()) {
            return Err("that review does not offer this decision");
        }
        self.inbox_taken.push(request);
        if let Decision::Escalate { owner } = decision {
            review.owner.clone_from(owner);
            return Ok(());
        }
        review.open = false;
        let Some(call) = review.call else { return Ok(()) };
        let reason = review.reason;
        if self.is_leftover_review(Some(call), reason) {
            self.settle_leftover(call, decision);
            return Ok(());
        }
        if let Some(holder) = self.reviewed_conflict(call, reason) {
            self.settle_denial(call, holder, decision);
        }
        self.forget_postponements(call);
        let step = self.step_mut(call)?;
        match decision {
            Decision::Retry => {
                let phase = if step.is_undo_under_review(reason) { Phase::Undo } else { Phase::Forward };
                step.neutralise |= phase == Phase::Undo && step.status == StepStatus::Open;
                let attempts = step.attempts_mut(phase);
                *attempts = Attempts {
                    started: attempts.started,
                    last: attempts.last.take(),
                    urge: RetryCause::Asked,
                    ..Attempts::default()
                };
            }
            Decision::Verify => {
                (step.forward.urge, step.forward.lost) = (RetryCause::None, 0);
                step.check = Attempts { started: step.check.started, urge: RetryCause::Asked, ..Attempts::default() };
            }
            Decision::Compensate => {
                step.neutralise = true;
                step.undo = Attempts { started: step.undo.started, urge: RetryCause::Asked, ..Attempts::default() };
            }
            Decision::MarkNotApplied => {
                step.doubt = None;
                step.forward.urge = RetryCause::Asked;
                step.forward.failed = 0;
                self.forget_checkpoint(call);
            }
            _ => {}
        }
        Ok(())
    }

    /// Validates the actions of a new review. Actions that mark an outcome need a step whose outcome is not yet known.
    pub(super) fn validate_actions(
        &self,
        call: Option<CallNumber>,
        reason: Reason,
        actions: &[Action],
    ) -> Result<(), &'static str> {
        if let Some(step) = call.and_then(|call| self.step(call)).filter(|_| self.is_leftover_review(call, reason)) {
            let is_valid = actions.iter().all(|action| step.leftover_actions().contains(action));
            return if is_valid { Ok(()) } else { Err("the review offers an action that is not valid for a leftover") };
        }
        let is_unwinding = call.is_none() && self.phase != RunPhase::Forward;
        if actions.contains(&Action::Compensate) && (self.has_unconsumed_pivot() || is_unwinding) {
            return Err("the review offers an undo that is not possible");
        }
        let offers = |wanted: &[Action]| actions.iter().any(|action| wanted.contains(action));
        let offers_outcome = offers(&[Action::MarkApplied, Action::MarkNotApplied, Action::Verify]);
        let Some(call) = call else {
            let marks = offers_outcome || offers(&[Action::MarkUndone]);
            return if marks { Err("the review offers a mark but has no step") } else { Ok(()) };
        };
        let step = self.step(call).ok_or("there is no such step")?;
        if let Some(child) = step.child {
            let offers_attempt = offers(&[Action::Retry, Action::Verify, Action::Compensate]);
            let undone = offers(&[Action::MarkUndone]) && step.status == StepStatus::Open;
            if !child.gone || offers_attempt || undone {
                return Err("the review offers an action that is not valid for a child");
            }
        }
        if offers_outcome && step.status != StepStatus::Open {
            return Err("the review offers to settle a step that is already settled");
        }
        if offers(&[Action::MarkUndone]) { step.can_be_undone() } else { Ok(()) }
    }
}

impl StepState {
    /// Returns whether a review with this reason is about the step's undo, which need not have had an attempt yet.
    pub(crate) fn is_undo_under_review(&self, reason: Reason) -> bool {
        matches!(reason, Reason::UndoFailed | Reason::UndoRefused) || self.neutralise || self.undo.started > 0
    }
}
