//! Folds the decisions about leftovers: effects that may not remain, although the body has succeeded.

use super::review::{Action, Decision, Reason};
use super::state::{Leftover, Run, RunPhase, StepState};
use crate::run::CallNumber;

impl Run {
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

    pub(super) fn settle_leftover(&mut self, call: CallNumber, decision: &Decision) {
        let leftover = match decision {
            Decision::Compensate => Leftover::Undo,
            Decision::MarkApplied { .. } => Leftover::Keep,
            _ => return,
        };
        self.rare().leftovers.insert(call, leftover);
    }

    /// Returns whether an operator has decided that this effect may remain. An unwind still undoes it.
    #[doc(hidden)]
    pub fn is_kept_by_operator(&self, call: CallNumber) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.leftovers.get(&call) == Some(&Leftover::Keep))
    }

    /// Returns the leftovers that an operator has chosen to undo.
    pub(super) fn leftovers_to_undo(&self) -> impl Iterator<Item = CallNumber> {
        let decided = self.rare.iter().flat_map(|rare| &rare.leftovers);
        decided.filter(|(_, leftover)| **leftover == Leftover::Undo).map(|(call, _)| *call)
    }
}

impl StepState {
    /// Returns the actions of a review about this step as a leftover.
    pub(crate) fn leftover_actions(&self) -> Vec<Action> {
        let mut actions = vec![Action::Compensate, Action::MarkApplied];
        // A child undoes its own effects.
        actions.extend(self.child.is_none().then_some(Action::MarkUndone));
        actions.extend([Action::Retry, Action::Escalate, Action::Abandon]);
        actions
    }
}
