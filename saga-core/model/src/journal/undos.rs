//! Folds undos, including those outside an unwind: undos that the body requests, and those of withdrawn calls.

use super::entry_fields::By;
use super::state::{CallState, Run, RunPhase, StepState, ValueKind, ValueState};
use crate::payload::Payload;
use crate::run::CallNumber;

impl Run {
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

    /// Returns the first of these steps whose effect is undone or consumed, so that its evidence is no longer valid.
    pub(crate) fn undone_evidence<'a>(&self, calls: impl IntoIterator<Item = &'a CallNumber>) -> Option<&StepState> {
        let mut steps = calls.into_iter().filter_map(|call| self.step(*call));
        steps.find(|step| step.undone.is_some() || step.undo.started > 0 || step.consumed_by.is_some())
    }

    pub(super) fn lose(&mut self, call: CallNumber, lost: &[CallNumber]) -> Result<(), &'static str> {
        self.withdraw(call, lost)?;
        self.rare().races.extend(lost.iter().min().map(|first| (*first, call)));
        Ok(())
    }

    /// Withdraws the calls in `lost`, and adds `call`, which waits until they are undone.
    pub(super) fn withdraw(&mut self, call: CallNumber, lost: &[CallNumber]) -> Result<(), &'static str> {
        self.is_next(call)?;
        if self.phase != RunPhase::Forward || lost.iter().any(|lost| *lost >= call) {
            return Err("these calls cannot lose here");
        }
        for &lost in lost {
            self.index.lost.set(lost, true);
            if self.index.waits.contains(lost) {
                self.end_wait(lost, None)?;
            }
            self.reindex(lost);
        }
        let waits = ValueState::new(ValueKind::Withdrawal, Payload::from_bytes(*b"null"), None);
        self.push_call(CallState::Value(Box::new(waits)));
        Ok(())
    }

    /// Returns the next step to undo for each unfinished `undo` call, withdrawal of calls, and leftover.
    #[doc(hidden)]
    pub fn open_undos(&self) -> impl Iterator<Item = (CallNumber, &StepState)> {
        let requested = self.index.undos.iter().filter_map(|request| self.next_step_to_undo(request));
        let leftovers = self.leftovers_to_undo().filter_map(|call| self.left_to_undo(call));
        requested.chain(leftovers).filter_map(|next| Some((next, self.step(next)?)))
    }

    /// Returns whether a race or a rewind has withdrawn the call, and undoes a later one first.
    pub(crate) fn waits_for_other_undos(&self, call: CallNumber) -> bool {
        self.phase == RunPhase::Forward && self.has_lost(call) && self.open_undos().all(|(next, _)| next != call)
    }

    /// Returns whether the call's effect stands: it is confirmed, and no undo of it or of its consumer was requested.
    pub(crate) fn stands(&self, call: CallNumber) -> bool {
        let Some(step) = self.step(call).filter(|step| step.output().is_some()) else { return false };
        let is_requested = |request: CallNumber| match self.calls.get(request.0 as usize) {
            Some(CallState::Value(undo)) if let ValueKind::Undo(undone) = undo.kind() => self.undo_covers(undone, call),
            _ => false,
        };
        step.undone.is_none()
            && step.undo.started == 0
            && (step.kept || !self.has_lost(call))
            && !self.index.undos.iter().any(is_requested)
    }

    /// Returns whether undoing `undone` also undoes `call`.
    fn undo_covers(&self, undone: CallNumber, call: CallNumber) -> bool {
        let mut consumed = self.step(undone).into_iter().flat_map(|step| &step.consumes);
        undone == call || consumed.any(|consumed| self.undo_covers(*consumed, call))
    }

    /// Returns whether any effect of the step or child with this name stands.
    pub(crate) fn has_standing(&self, name: &str) -> bool {
        // A required step is usually among the first calls, or in the current iteration. Search from both ends.
        let mut steps = self.steps().zip(self.steps().rev()).flat_map(<[_; 2]>::from).take(self.calls.len());
        steps.any(|(call, step)| step.step == name && self.stands(call))
    }

    fn next_step_to_undo(&self, request: CallNumber) -> Option<CallNumber> {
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
        step.undone?;
        step.consumes.iter().rev().find_map(|consumed| self.left_to_undo(*consumed))
    }

    pub(super) fn settle_finished_undos(&mut self) {
        let open: Vec<CallNumber> = self.index.undos.iter().collect();
        for request in open {
            if self.next_step_to_undo(request).is_none()
                && let Some(CallState::Value(undo)) = self.calls.get_mut(request.0 as usize)
            {
                undo.settled = self.length + 1;
                self.reindex(request);
            }
        }
    }

    /// Marks a step as undone. The steps whose evidence it consumed then need their own undos again.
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
