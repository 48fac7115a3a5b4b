//! Tells the worker of a call that keeps failing, so that its owner gets a notice while the run is still retrying.

use super::RunDriver;
use super::attempts::AttemptInfo;
use crate::runtime::incidents::FailingStep;
use crate::runtime::shared::Shared;

impl RunDriver {
    /// Call it after the attempt's outcome is recorded.
    pub(super) fn note_if_keeps_failing(&self, shared: &Shared, ended: &AttemptInfo) {
        if shared.reports_failing_steps()
            && let Some(call) = self.run.failing_call(ended.call)
            && call.keeps_failing()
            && let Some(phase) = call.retried_operation()
        {
            let definition = self.registered.definition;
            let contract = ended.contract;
            let owner = contract.owner.unwrap_or(definition.owner);
            let step = FailingStep { saga: definition.name, step: contract.name, phase, owner };
            shared.incidents.note_failing(step, call.code);
        }
    }
}
