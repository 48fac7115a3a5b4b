//! Attempts that were lost with a worker whose lease had not ended yet.

use super::entry_fields::Phase;
use super::state::{Run, Takeover};
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Returns the end of the latest lease that was cut short during an attempt in this phase of the call.
    #[doc(hidden)]
    pub(crate) fn lost_lease_end(&self, call: CallNumber, phase: Phase) -> Option<Timestamp> {
        let takeovers = self.rare.iter().flat_map(|rare| &rare.takeovers);
        takeovers.filter(|known| (known.call, known.phase) == (call, phase)).map(|known| known.lease_end).max()
    }

    /// Returns the time until which a lost worker's request for this step may still reach the remote service.
    #[doc(hidden)]
    pub fn request_may_arrive_until(&self, call: CallNumber) -> Option<Timestamp> {
        let lease_end = self.lost_lease_end(call, Phase::Forward)?;
        self.step(call).filter(|step| !step.transactional).map(|_| lease_end)
    }

    pub(crate) fn has_takeovers(&self) -> bool {
        self.rare.as_ref().is_some_and(|rare| !rare.takeovers.is_empty())
    }

    pub(super) fn take_over(&mut self, takeover: Takeover) -> Result<(), &'static str> {
        let step = self.step_mut(takeover.call)?;
        if step.attempts(takeover.phase).lost == 0 || step.running().is_some() {
            return Err("it must follow the loss of an attempt");
        }
        // The check's `settle` time counts from the end of the lease, as it does after a lease has expired.
        if takeover.phase == Phase::Forward {
            step.doubt = step.doubt.map(|doubt| doubt.max(takeover.lease_end));
        }
        self.rare().takeovers.push(takeover);
        Ok(())
    }
}
