//! Folds reviews and their decisions, and validates that a review offers only actions that the fold can apply.

use super::Rejection;
use crate::exchange::Code;
use crate::journal::entries::{Action, Decision, Phase, Reason, Review, ReviewKind};
use crate::journal::state::{Attempts, Leftover, RetryCause, Run, RunPhase, StepState, StepStatus};
use crate::run::CallNumber;

/// Opening a review.
impl Run {
    pub(super) fn start_review(&mut self, review: Review) -> Result<(), Rejection> {
        if review.number as usize != self.reviews.len() + 1 {
            return Err("reviews are numbered from 1 without gaps");
        }
        if self.is_attempting() {
            return Err("an attempt is still running");
        }
        self.validate_actions(&review)?;
        // This review warns that the service may have forgotten a key. If the operator retries all the same, the undo
        // attempts so far must not open it again.
        if let Some(call) = review.call
            && Code::of(&review.last) == Some(Code::KeyForgotten)
        {
            self.update_record(call, |record| record.undos_at_key_warning = Some(record.undo_starts.len()));
        }
        self.reviews.push(review);
        Ok(())
    }

    fn validate_actions(&self, review: &Review) -> Result<(), Rejection> {
        if let Some(step) = review.call.and_then(|call| self.step(call))
            && self.is_leftover_review(review.call, review.reason)
        {
            return validate_actions_for_leftover(review, step);
        }
        // Without a call, `compensate` starts an unwind.
        let would_unwind_twice = review.call.is_none() && self.phase != RunPhase::Forward;
        if offers_any(review, &[Action::Compensate]) && (self.has_unconsumed_pivot() || would_unwind_twice) {
            return Err("the review offers an undo that is not possible");
        }
        match review.call {
            Some(call) => validate_actions_for_step(review, self.step(call).ok_or("there is no such step")?),
            None => validate_actions_for_run(review),
        }
    }
}

/// The actions that establish whether a step was applied.
const OUTCOME_ACTIONS: &[Action] = &[Action::MarkApplied, Action::MarkNotApplied, Action::Verify];

fn offers_any(review: &Review, actions: &[Action]) -> bool {
    review.actions.iter().any(|action| actions.contains(action))
}

fn validate_actions_for_leftover(review: &Review, step: &StepState) -> Result<(), Rejection> {
    let valid = step.leftover_actions();
    if !review.actions.iter().all(|action| valid.contains(action)) {
        return Err("the review offers an action that is not valid for a leftover");
    }
    Ok(())
}

fn validate_actions_for_run(review: &Review) -> Result<(), Rejection> {
    if offers_any(review, OUTCOME_ACTIONS) || offers_any(review, &[Action::MarkUndone]) {
        return Err("the review offers a mark but has no step");
    }
    Ok(())
}

fn validate_actions_for_step(review: &Review, step: &StepState) -> Result<(), Rejection> {
    let is_open = step.status == StepStatus::Open;
    let offers_mark_undone = offers_any(review, &[Action::MarkUndone]);
    // A parent reviews a child only after the child has ended, and there is no attempt that it could make for it.
    if let Some(child) = step.child {
        let offers_attempt = offers_any(review, &[Action::Retry, Action::Verify, Action::Compensate]);
        if !child.gone || offers_attempt || (offers_mark_undone && is_open) {
            return Err("the review offers an action that is not valid for a child");
        }
    }
    if offers_any(review, OUTCOME_ACTIONS) && !is_open {
        return Err("the review offers to settle a step that is already settled");
    }
    if offers_mark_undone {
        step.require_undoable()?;
    }
    Ok(())
}

/// Settling a review.
impl Run {
    pub(super) fn settle_review(&mut self, number: u32, request: u64, decision: &Decision) -> Result<(), Rejection> {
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
            self.optional_mut().escalated_review = Some(number);
            return Ok(());
        }
        review.open = false;
        let Some(call) = review.call else { return Ok(()) };
        let reason = review.reason;
        // A run can close the review of a wait itself. Whoever decides, the call then only goes on where it was.
        // It gets nothing that needs a person's consent, such as a late undo or an attempt after its `total_timeout`.
        if self.decision_to_go_on(call).as_ref() == Some(decision) {
            return self.end_requests_for_delayed_undos();
        }
        if self.is_leftover_review(Some(call), reason) {
            self.decide_about_leftover(call, decision);
            return Ok(());
        }
        if let Some(holder) = self.reviewed_conflict(call, reason) {
            self.settle_denial(call, holder, decision);
            // The same applies to a wait for a claim.
            if *decision == Decision::Retry {
                return Ok(());
            }
        }
        self.decide_about_step(call, reason, decision)
    }

    fn decide_about_leftover(&mut self, call: CallNumber, decision: &Decision) {
        let leftover = match decision {
            Decision::Compensate => Leftover::Undo,
            Decision::MarkApplied { .. } => Leftover::Keep,
            _ => return,
        };
        self.update_record(call, |record| record.leftover = Some(leftover));
    }

    /// Makes the attempt that the operator has asked for due, with a fresh retry policy.
    fn decide_about_step(&mut self, call: CallNumber, reason: Reason, decision: &Decision) -> Result<(), Rejection> {
        self.update_existing_record(call, |record| record.postponements = None);
        let step = self.step_mut(call)?;
        match decision {
            Decision::Retry => {
                let phase = if step.is_undo_under_review(reason) { Phase::Undo } else { Phase::Forward };
                if phase == Phase::Undo && step.status == StepStatus::Open {
                    step.neutralise = true;
                }
                let attempts = step.attempts_mut(phase);
                *attempts = Attempts { last: attempts.last.take(), ..requested_after(attempts.started) };
            }
            Decision::Verify => {
                step.forward.urge = RetryCause::None;
                step.forward.lost = 0;
                step.check = requested_after(step.check.started);
            }
            Decision::Compensate => {
                step.neutralise = true;
                step.undo = requested_after(step.undo.started);
            }
            Decision::MarkNotApplied => {
                step.doubt = None;
                step.forward.urge = RetryCause::Asked;
                step.forward.failed = 0;
                // The operator has found no part of the effect, so a retry starts from the beginning.
                self.update_existing_record(call, |record| record.checkpoint = None);
            }
            // Any change to the step comes from a later entry, such as `step_done` or `undone`.
            Decision::MarkApplied { .. } | Decision::MarkUndone | Decision::Escalate { .. } | Decision::Abandon => {}
        }
        Ok(())
    }
}

/// Returns the state of a phase that has had `started` attempts, and for which an operator has just requested another.
fn requested_after(started: u32) -> Attempts {
    Attempts { started, urge: RetryCause::Asked, ..Attempts::default() }
}
