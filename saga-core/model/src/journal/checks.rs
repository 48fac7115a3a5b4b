//! The checks of a step in doubt, and their answers other than "applied".

use super::entry_fields::{Look, Phase};
use super::state::{RetryCause, Run, StepState};
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Folds a `looked` entry. `again` is the time of the next check, if there is one.
    pub(super) fn looked(
        &mut self,
        call: CallNumber,
        found: Look,
        again: Option<Timestamp>,
        at: Timestamp,
    ) -> Result<(), &'static str> {
        let step = self.running_mut(call, Phase::Check)?;
        step.check.running = false;
        step.check.lost = 0;
        step.check.look = Some(found);
        step.check.failed += 1;
        step.check.last = None;
        step.check.again = again;
        match found {
            Look::NotApplied => {
                step.doubt = None;
                step.forward.urge = RetryCause::Resend;
                self.forget_postponements(call);
            }
            // The service is still working on the request, so its quiet time starts again.
            Look::Pending if step.doubt.is_some() => {
                self.note_unanswered(call, Phase::Forward, at, at);
                self.rare().found_pending.insert(call);
            }
            Look::CannotTell => self.forget_pending(call),
            Look::Pending | Look::NotYet => {}
        }
        Ok(())
    }

    /// Records that a check's `Pending` no longer describes the step's request.
    pub(super) fn forget_pending(&mut self, call: CallNumber) {
        if let Some(rare) = &mut self.rare {
            rare.found_pending.remove(&call);
        }
    }
}

impl StepState {
    /// Returns whether the step is in doubt, and has had a check since its latest attempt.
    pub(crate) fn is_checked(&self) -> bool {
        self.doubt.is_some() && (self.check.look.is_some() || self.check.last.is_some())
    }
}
