//! Folds queued steps: those that have a call number, but whose first attempt still waits for a permit.

use super::state::{Attempts, Run, StepState, StepStatus};
use crate::run::CallNumber;

impl Run {
    /// Reverts the first attempt that `step_intended` implies.
    pub(super) fn queue(&mut self, call: CallNumber) -> Result<(), &'static str> {
        let is_last = call.0 as usize + 1 == self.calls.len();
        let step = self.step_mut(call)?;
        if !is_last || step.forward.started != 1 || !step.forward.running {
            return Err("only a step that has just been intended can be queued");
        }
        step.forward = Attempts::default();
        Ok(())
    }
}

impl StepState {
    /// Returns whether the step has never been sent, because its first attempt waits for a permit.
    pub(crate) fn is_queued(&self) -> bool {
        self.status == StepStatus::Open && self.forward.started == 0 && self.child.is_none()
    }
}
