//! Folds the waits of calls at circuit breakers, and tracks how long each call has been delayed.

use super::Rejection;
use crate::journal::entries::{BreakerHold, BreakerPass, Decision, Entry, Look, RecoveryEvent, ReviewKind};
use crate::journal::state::{BreakerWait, CallRecord, Delayed, RetryCause, Run};
use crate::run::{CallNumber, Timestamp};

impl Run {
    pub(super) fn await_breaker(&mut self, hold: &BreakerHold, at: Timestamp) -> Result<(), Rejection> {
        let can_be_due = self.step(hold.call).is_some_and(|step| step.running().is_none() && step.is_unsettled());
        if !can_be_due {
            return Err("only a step whose next attempt is due can wait at a breaker");
        }
        let wait = BreakerWait { hold: hold.clone(), at, pass: None };
        self.update_record(hold.call, |record| start_delay(record, at).wait = Some(wait));
        Ok(())
    }

    pub(super) fn pass_breaker(&mut self, pass: &BreakerPass) -> Result<(), Rejection> {
        if pass.calls.iter().any(|call| self.breaker_wait(*call).is_none()) {
            return Err("the call does not wait at a breaker");
        }
        for call in &pass.calls {
            self.update_existing_record(*call, |record| {
                if let Some(delayed) = &mut record.delayed
                    && let Some(wait) = &mut delayed.wait
                {
                    wait.pass = Some(pass.issued);
                }
            });
        }
        self.inbox_taken.push(pass.item);
        Ok(())
    }

    pub(super) fn note_overdue_wait(&mut self, call: CallNumber) -> Result<(), Rejection> {
        let Some(since) = self.breaker_wait(call).map(|wait| wait.at) else {
            return Err("the call does not wait at a breaker");
        };
        self.update_record(call, |record| start_delay(record, since).is_overdue = true);
        Ok(())
    }

    /// An operator asks for a refund in time, and its window closes while the breaker holds it back. The delay shows
    /// that the operator has not agreed to a late undo. When the run ends that delay, the request must lapse with it.
    pub(super) fn end_requests_for_delayed_undos(&mut self) -> Result<(), Rejection> {
        let delayed: Vec<CallNumber> = self.optional().calls.delayed().collect();
        for call in delayed {
            let undo = &mut self.step_mut(call)?.undo;
            if undo.urge == RetryCause::Asked {
                undo.urge = RetryCause::Repeat;
            }
        }
        Ok(())
    }

    /// Updates the delayed calls for any other entry that was just folded.
    pub(super) fn track_delays(&mut self, entry: &Entry, at: Timestamp) {
        match entry {
            Entry::AttemptDeferred { call, .. } => self.update_record(*call, |record| {
                start_delay(record, at);
            }),
            // The wait at the breaker is over. The delay is not, because this attempt may be deferred too.
            Entry::AttemptStarted { call, .. } => self.update_existing_record(*call, |record| {
                if let Some(delayed) = &mut record.delayed {
                    delayed.wait = None;
                }
            }),
            Entry::AttemptFailed { call, .. }
            | Entry::Looked { call, found: Look::Pending, .. }
            | Entry::StepDone { call, .. }
            | Entry::StepFailed { call, .. }
            | Entry::Undone { call, .. }
            | Entry::Recovery(RecoveryEvent::Confirmed(call))
            | Entry::Kept { call } => self.end_delay(*call),
            Entry::BranchesLost { lost, .. } => {
                for call in lost {
                    self.end_delay(*call);
                }
            }
            Entry::UnwindStarted { .. } | Entry::WentBack { .. } | Entry::Ended { .. } => self.end_all_delays(),
            // The review of a wait goes to another owner. It stays open, and a `retry` must still only end that wait.
            Entry::ReviewSettled { decision: Decision::Escalate { .. }, .. } if self.has_overdue_wait() => {}
            // One branch waits at a breaker while a review of another stops the whole run for a day. That day must not
            // count as time at the breaker.
            Entry::ReviewSettled { review, .. } if ReviewKind::of(*review) == ReviewKind::Blocking => {
                self.end_all_delays()
            }
            _ => {}
        }
    }

    fn has_overdue_wait(&self) -> bool {
        self.optional().calls.delayed().any(|call| self.decision_to_go_on(call).is_some())
    }

    fn end_delay(&mut self, call: CallNumber) {
        self.update_existing_record(call, |record| record.delayed = None);
    }

    fn end_all_delays(&mut self) {
        // The last call comes first, because the sorted set removes that one without moving the others.
        let delayed: Vec<CallNumber> = self.optional().calls.delayed().rev().collect();
        for call in delayed {
            self.end_delay(call);
        }
    }
}

/// Returns the call's delay, which starts `at` that time unless the call is delayed already.
fn start_delay(record: &mut CallRecord, at: Timestamp) -> &mut Delayed {
    record.delayed.get_or_insert_with(|| Box::new(Delayed { since: at, wait: None, is_overdue: false }))
}
