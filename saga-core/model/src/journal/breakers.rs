//! Folds the waits of calls at circuit breakers.

use super::breaker_wait::{BreakerHold, BreakerPass, BreakerWait, Delayed};
use super::catch_up::RecoveryEvent;
use super::entry::Entry;
use super::entry_fields::Look;
use super::review::ReviewKind;
use super::state::Run;
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Returns the wait of a call that has had no attempt since a breaker held it back.
    #[doc(hidden)]
    pub fn breaker_wait(&self, call: CallNumber) -> Option<&BreakerWait> {
        self.rare.as_ref()?.delayed.get(&call)?.wait.as_ref()
    }

    /// Returns all such waits, in call order.
    #[doc(hidden)]
    pub fn breaker_waits(&self) -> impl Iterator<Item = &BreakerWait> {
        self.rare.iter().flat_map(|rare| rare.delayed.values()).filter_map(|delayed| delayed.wait.as_ref())
    }

    /// Returns since when a call has only waited at a breaker, or failed without using its attempts.
    #[doc(hidden)]
    pub fn delayed_since(&self, call: CallNumber) -> Option<Timestamp> {
        Some(self.rare.as_ref()?.delayed.get(&call)?.since)
    }

    fn delayed_mut(&mut self, call: CallNumber, at: Timestamp) -> &mut Delayed {
        self.rare().delayed.entry(call).or_insert(Delayed { since: at, wait: None })
    }

    pub(super) fn await_breaker(&mut self, hold: &BreakerHold, at: Timestamp) -> Result<(), &'static str> {
        if self.step(hold.call).is_none_or(|step| step.running().is_some() || !step.is_unsettled()) {
            return Err("only a step whose next attempt is due can wait at a breaker");
        }
        self.delayed_mut(hold.call, at).wait = Some(BreakerWait { hold: hold.clone(), at, pass: None });
        Ok(())
    }

    pub(super) fn pass_breaker(&mut self, pass: &BreakerPass, at: Timestamp) -> Result<(), &'static str> {
        if pass.calls.iter().any(|call| self.breaker_wait(*call).is_none()) {
            return Err("the call does not wait at a breaker");
        }
        for call in &pass.calls {
            self.delayed_mut(*call, at).wait.iter_mut().for_each(|wait| wait.pass = Some(pass.issued));
        }
        self.inbox_taken.push(pass.item);
        Ok(())
    }

    /// Updates the delayed calls for any other entry that was just folded.
    pub(super) fn track_delays(&mut self, entry: &Entry, at: Timestamp) {
        if let Entry::AttemptDeferred { call, .. } = entry {
            self.delayed_mut(*call, at);
        }
        let Some(delayed) = self.rare.as_mut().map(|rare| &mut rare.delayed) else { return };
        match entry {
            Entry::AttemptStarted { call, .. } => delayed.get_mut(call).into_iter().for_each(|own| own.wait = None),
            Entry::AttemptFailed { call, .. }
            | Entry::Looked { call, found: Look::Pending, .. }
            | Entry::StepDone { call, .. }
            | Entry::StepFailed { call, .. }
            | Entry::Undone { call, .. }
            | Entry::Recovery(RecoveryEvent::Confirmed(call))
            | Entry::Kept { call } => drop(delayed.remove(call)),
            Entry::BranchesLost { lost, .. } => delayed.retain(|call, _| !lost.contains(call)),
            Entry::UnwindStarted { .. } | Entry::WentBack { .. } | Entry::Ended { .. } => delayed.clear(),
            // The review has stopped all branches, so none of them may be overdue afterwards.
            Entry::ReviewSettled { review, .. } if ReviewKind::of(*review) == ReviewKind::Blocking => delayed.clear(),
            _ => {}
        }
    }
}
