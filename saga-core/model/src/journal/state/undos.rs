//! The undos that are due outside an unwind, and the effects that still stand.
//!
//! A run that goes forward undoes a step in three cases: the body calls `undo`, the step's call is withdrawn, or an
//! operator chooses to undo a *leftover*. That is an effect that must not remain, although the body has succeeded.

use super::{CallState, Run, RunPhase, StepState, ValueKind};
use crate::journal::entries::Reason;
use crate::run::CallNumber;

/// An operator's decision about a leftover.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leftover {
    Undo,
    Keep,
}

impl Run {
    /// Returns the next step to undo for each unfinished `undo` call, withdrawal of calls, and leftover.
    #[doc(hidden)]
    pub fn open_undos(&self) -> impl Iterator<Item = (CallNumber, &StepState)> {
        let requested = self.index.undos.iter().filter_map(|request| self.next_step_to_undo(request));
        let leftovers = self.optional().calls.leftovers_to_undo().filter_map(|call| self.left_to_undo(call));
        requested.chain(leftovers).filter_map(|next| Some((next, self.step(next)?)))
    }

    /// Returns the next step to undo for a call of `undo` or for a withdrawal, or `None` if its undos are done.
    pub(in crate::journal) fn next_step_to_undo(&self, request: CallNumber) -> Option<CallNumber> {
        let CallState::Value(undo) = self.calls.get(request.0 as usize)? else { return None };
        match undo.kind() {
            ValueKind::Withdrawal => {
                self.unsettled_steps().rev().map(|(call, _)| call).find(|call| self.has_lost(*call))
            }
            ValueKind::Undo(step) => self.left_to_undo(step),
            _ => None,
        }
    }

    /// Returns the next step to undo for `call`: the step itself, then the steps that it consumed, last first.
    fn left_to_undo(&self, call: CallNumber) -> Option<CallNumber> {
        let step = self.step(call)?;
        if step.is_unsettled() {
            return Some(call);
        }
        // A capture consumes an authorization. Once the capture is undone, the authorization needs its own undo.
        if step.undone.is_some() {
            step.consumes.iter().rev().find_map(|consumed| self.left_to_undo(*consumed))
        } else {
            None
        }
    }

    /// Returns whether the call was withdrawn: its branch lost a race, its `undo_on_error!` block failed, or the run
    /// was rewound past it.
    pub fn has_lost(&self, call: CallNumber) -> bool {
        self.index.lost.contains(call)
    }

    /// Returns whether the body still needs the outcome of this call.
    #[doc(hidden)]
    pub fn goes_forward(&self, call: CallNumber) -> bool {
        self.phase == RunPhase::Forward && !self.has_lost(call)
    }

    /// Returns whether a race or a rewind has withdrawn the call, and undoes a later one first.
    pub(crate) fn waits_for_other_undos(&self, call: CallNumber) -> bool {
        self.phase == RunPhase::Forward && self.has_lost(call) && self.open_undos().all(|(next, _)| next != call)
    }

    /// Returns the first of these steps whose effect is undone or consumed, so that its evidence is no longer valid.
    pub(crate) fn undone_evidence<'a>(&self, calls: impl IntoIterator<Item = &'a CallNumber>) -> Option<&StepState> {
        let mut steps = calls.into_iter().filter_map(|call| self.step(*call));
        steps.find(|step| step.undone.is_some() || step.undo.started > 0 || step.consumed_by.is_some())
    }

    /// Returns whether the call's effect stands: it is confirmed, and no undo of it or of its consumer was requested.
    pub(crate) fn stands(&self, call: CallNumber) -> bool {
        let Some(step) = self.step(call) else { return false };
        let has_undo_begun = step.undone.is_some() || step.undo.started > 0;
        if step.output().is_none() || has_undo_begun {
            return false;
        }
        let is_withdrawn = !step.kept && self.has_lost(call);
        !is_withdrawn && !self.is_undo_requested(call)
    }

    /// Returns whether an unfinished call of `undo` will undo this step.
    fn is_undo_requested(&self, call: CallNumber) -> bool {
        self.index.undos.iter().any(|request| match self.calls.get(request.0 as usize) {
            Some(CallState::Value(undo)) if let ValueKind::Undo(undone) = undo.kind() => self.undo_covers(undone, call),
            _ => false,
        })
    }

    /// Returns whether undoing `undone` also undoes `call`.
    fn undo_covers(&self, undone: CallNumber, call: CallNumber) -> bool {
        if undone == call {
            return true;
        }
        self.step(undone).is_some_and(|step| step.consumes.iter().any(|consumed| self.undo_covers(*consumed, call)))
    }

    /// Returns whether any effect of the step or child with this name stands.
    pub(crate) fn has_standing(&self, name: &str) -> bool {
        // A required step is usually among the first calls, or in the current iteration. Search from both ends.
        let from_both_ends = self.steps().zip(self.steps().rev()).flat_map(|(early, late)| [early, late]);
        from_both_ends.take(self.calls.len()).any(|(call, step)| step.step == name && self.stands(call))
    }

    /// Returns whether a review is about a leftover. No other review with this reason is about a completed step.
    pub(crate) fn is_leftover_review(&self, call: Option<CallNumber>, reason: Reason) -> bool {
        reason == Reason::ForwardExhausted
            && self.phase == RunPhase::Forward
            && call.and_then(|call| self.step(call)).is_some_and(|step| step.output().is_some() && step.is_unsettled())
    }

    /// Returns whether the open review is about a leftover.
    #[doc(hidden)]
    pub fn reviews_a_leftover(&self) -> bool {
        self.open_review().is_some_and(|review| self.is_leftover_review(review.call, review.reason))
    }

    /// Returns whether an operator has decided that this effect may remain. An unwind still undoes it.
    #[doc(hidden)]
    pub fn is_kept_by_operator(&self, call: CallNumber) -> bool {
        self.record(call).leftover == Some(Leftover::Keep)
    }
}
