//! Folds the entries of a step that has its call number, and whose first attempt still waits at a limit.

use super::state::{Attempts, Run, StepState, StepStatus};
use crate::run::CallNumber;

impl Run {
    /// Takes back the first attempt that `step_intended` implies.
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
    /// Whether the step has never been sent, because its first attempt waits at a limit.
    pub(crate) fn is_queued(&self) -> bool {
        self.status == StepStatus::Open && self.forward.started == 0 && self.child.is_none()
    }
}
