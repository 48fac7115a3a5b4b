//! Folds reports of the other side, and keeps what is needed to tell which attempt a report is about.

use super::state::{Run, StepStatus};
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// When the latest forward attempt of a call began, if that was not its first.
    pub(crate) fn last_retry(&self, call: CallNumber) -> Option<Timestamp> {
        self.rare.as_ref()?.retries.get(&call).copied()
    }

    /// When the undo of a call was last attempted, or marked as done.
    pub(crate) fn undo_began(&self, call: CallNumber) -> Option<Timestamp> {
        self.rare.as_ref()?.undos.iter().rfind(|(of, _)| *of == call).map(|(_, at)| *at)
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
