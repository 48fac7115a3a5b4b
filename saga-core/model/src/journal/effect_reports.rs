//! Folds reports from remote services, and tracks the times needed to match a report to an attempt.

use super::Phase;
use super::state::{Run, StepStatus};
use crate::contract::Class;
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Returns when the call's latest forward attempt started, or `None` if the call was never retried.
    pub(crate) fn last_retry(&self, call: CallNumber) -> Option<Timestamp> {
        self.rare.as_ref()?.retries.get(&call).copied()
    }

    /// Returns when an operator marked the call as undone, or else when the first undo attempt that may have taken
    /// effect started. Later attempts use the same key, so the service may only be repeating its first response.
    pub(crate) fn undo_began(&self, call: CallNumber) -> Option<Timestamp> {
        self.rare.as_ref()?.undos.iter().find(|(undone, _)| *undone == call).map(|(_, at)| *at)
    }

    pub(super) fn mark_undone(&mut self, call: CallNumber, at: Timestamp) {
        let undos = &mut self.rare().undos;
        undos.retain(|(undone, _)| *undone != call);
        undos.push((call, at));
    }

    /// Forgets the latest attempt of an undo if its failure proves that it had no effect.
    pub(super) fn note_failed_attempt(&mut self, call: CallNumber, phase: Phase, class: Class) {
        if phase == Phase::Undo && class != Class::Unknown {
            let undos = &mut self.rare().undos;
            if let Some(latest) = undos.iter().rposition(|(undone, _)| *undone == call) {
                undos.remove(latest);
            }
        }
    }

    /// Returns whether the run has already consumed a failure report with this time and evidence.
    pub(crate) fn has_taken_failure(&self, call: CallNumber, at: Option<Timestamp>, evidence: &str) -> bool {
        let mut taken = self.rare.iter().flat_map(|rare| &rare.reported_failures);
        taken.any(|known| (known.0, known.1, known.2.as_str()) == (call, at, evidence))
    }

    /// Clears the step's doubt if the report is a failure and no review is open. In other cases, any change to the step
    /// comes from the other entries of the same commit.
    pub(super) fn take_report(&mut self, call: CallNumber, applied: bool) -> Result<(), &'static str> {
        let is_in_review = self.open_review().is_some();
        let step = self.step_mut(call)?;
        if !applied && !is_in_review && step.status == StepStatus::Open && !step.is_being_neutralised() {
            step.doubt = None;
        }
        Ok(())
    }
}
