//! Undos that are no part of an unwind: those that a body asks for, those of branches that have lost a race, and what an undone step had consumed.

use super::entry_fields::By;
use super::state::{CallState, Run, RunPhase, StepState, ValueKind, ValueState};
use crate::payload::Payload;
use crate::run::CallNumber;

impl Run {
    /// Whether the call is of a branch that has lost a race, or the run has gone back before it.
    pub fn has_lost(&self, call: CallNumber) -> bool {
        self.index.lost.has(call)
    }

    /// Whether the body still wants the outcome of this call.
    #[doc(hidden)]
    pub fn goes_forward(&self, call: CallNumber) -> bool {
        self.phase == RunPhase::Forward && !self.has_lost(call)
    }

    /// The first of these calls whose effect is gone, so that no step may be given its evidence.
    pub(crate) fn undone_evidence<'a>(&self, calls: impl IntoIterator<Item = &'a CallNumber>) -> Option<&StepState> {
        let mut steps = calls.into_iter().filter_map(|call| self.step(*call));
        steps.find(|step| step.undone.is_some() || step.undo.started > 0 || step.consumed_by.is_some())
    }

    pub(super) fn lose(&mut self, call: CallNumber, lost: &[CallNumber]) -> Result<(), &'static str> {
        self.withdraw(call, lost)?;
        self.rare().races.extend(lost.iter().min().map(|first| (*first, call)));
        Ok(())
    }

    /// The body wants these calls no more. `call` waits until they are undone.
    pub(super) fn withdraw(&mut self, call: CallNumber, lost: &[CallNumber]) -> Result<(), &'static str> {
        self.is_next(call)?;
        if self.phase != RunPhase::Forward || lost.iter().any(|lost| *lost >= call) {
            return Err("these calls cannot lose here");
        }
        for &lost in lost {
            self.index.lost.keep(lost, true);
            if self.index.waits.has(lost) {
                self.end_wait(lost, None)?;
                self.reindex(lost);
            }
        }
        let waits = ValueState::new(ValueKind::Withdrawal, Payload::from_bytes(*b"null"), None);
        self.call(CallState::Value(Box::new(waits)));
        Ok(())
    }

    /// The undos that the body asked for and that have not ended, each with the step that is undone next.
    #[doc(hidden)]
    pub fn open_undos(&self) -> impl Iterator<Item = (CallNumber, &StepState)> {
        self.index.undos.iter().filter_map(|asked| {
            let next = self.next_of_undo(asked)?;
            Some((next, self.step(next)?))
        })
    }

    fn next_of_undo(&self, asked: CallNumber) -> Option<CallNumber> {
        let CallState::Value(undo) = self.calls.get(asked.0 as usize)? else { return None };
        match undo.kind() {
            ValueKind::Withdrawal => {
                self.unsettled_steps().rev().map(|(call, _)| call).find(|call| self.has_lost(*call))
            }
            ValueKind::Undo(step) => self.left_to_undo(step),
            _ => None,
        }
    }

    /// The step itself, and when it is undone, what it had consumed: the last first, as in an unwind.
    fn left_to_undo(&self, call: CallNumber) -> Option<CallNumber> {
        let step = self.step(call)?;
        if step.is_unsettled() {
            return Some(call);
        }
        step.undone?;
        step.consumes.iter().rev().find_map(|consumed| self.left_to_undo(*consumed))
    }

    /// Whoever asked for an undo that has nothing left to do has an answer.
    pub(super) fn settle_finished_undos(&mut self) {
        let open: Vec<CallNumber> = self.index.undos.iter().collect();
        for asked in open {
            if self.next_of_undo(asked).is_none()
                && let Some(CallState::Value(undo)) = self.calls.get_mut(asked.0 as usize)
            {
                undo.settled = self.length + 1;
                self.reindex(asked);
            }
        }
    }

    /// A step that is undone no longer stands in for what it consumed: that has to be undone too.
    pub(super) fn step_undone(&mut self, call: CallNumber, by: By) -> Result<(), &'static str> {
        let step = self.step_mut(call)?;
        step.can_be_undone()?;
        (step.undo.running, step.undone, step.doubt) = (false, Some(by), None);
        if self.phase == RunPhase::Forward {
            let next = CallNumber(u32::try_from(self.calls.len()).unwrap_or(u32::MAX));
            self.rare().undone.push((call, next));
        }
        for consumed in self.step_mut(call)?.consumes.clone() {
            let step = self.step_mut(consumed)?;
            if step.consumed_by == Some(call) {
                step.consumed_by = None;
                self.reindex(consumed);
            }
        }
        Ok(())
    }
}
