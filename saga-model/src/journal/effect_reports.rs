//! Folds reports of the other side, and keeps what is needed to tell which attempt a report is about.

use super::Phase;
use super::state::{Run, StepStatus};
use crate::contract::Class;
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// When the latest forward attempt of a call began, if that was not its first.
    pub(crate) fn last_retry(&self, call: CallNumber) -> Option<Timestamp> {
        self.rare.as_ref()?.retries.get(&call).copied()
    }

    /// When the undo of a call was marked as done, or else the start of its first attempt that may have taken effect.
    /// Later attempts have the same key, so the other side may only repeat its first answer to them.
    pub(crate) fn undo_began(&self, call: CallNumber) -> Option<Timestamp> {
        self.rare.as_ref()?.undos.iter().find(|(of, _)| *of == call).map(|(_, at)| *at)
    }

    pub(super) fn mark_undone(&mut self, call: CallNumber, at: Timestamp) {
        let undos = &mut self.rare().undos;
        undos.retain(|(of, _)| *of != call);
        undos.push((call, at));
    }

    /// Forgets the latest attempt of an undo if its failure proves that it had no effect.
    pub(super) fn note_failed_attempt(&mut self, call: CallNumber, phase: Phase, class: Class) {
        if phase == Phase::Undo && class != Class::Unknown {
            let undos = &mut self.rare().undos;
            if let Some(latest) = undos.iter().rposition(|(of, _)| *of == call) {
                undos.remove(latest);
            }
        }
    }

    /// Whether the run has taken a report of a failure with this time and evidence before.
    pub(crate) fn has_taken_failure(&self, call: CallNumber, at: Option<Timestamp>, evidence: &str) -> bool {
        let mut taken = self.rare.iter().flat_map(|rare| &rare.reported_failures);
        taken.any(|known| (known.0, known.1, known.2.as_str()) == (call, at, evidence))
    }

    /// A report ends a doubt only if no review is open. Otherwise the other entries of its commit settle the step.
    pub(super) fn take_report(&mut self, call: CallNumber, applied: bool) -> Result<(), &'static str> {
        let is_in_review = self.open_review().is_some();
        let step = self.step_mut(call)?;
        if !applied && !is_in_review && step.status == StepStatus::Open && !step.is_being_neutralised() {
            step.doubt = None;
        }
        Ok(())
    }
}
