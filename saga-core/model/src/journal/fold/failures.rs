//! Tracks the consecutive failures of each call, from which `Run::failing_calls` is derived.

use crate::contract::Class;
use crate::exchange::{Code, FailureReport};
use crate::journal::entries::{Entry, Look, Phase};
use crate::journal::state::{CallFailures, CallRecord, Run, StepStatus, Streak};
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Tracks the failures of `call`, which `entry` has just changed.
    pub(super) fn track_failures(&mut self, call: CallNumber, entry: &Entry, at: Timestamp) {
        if let Some((phase, report)) = self.failure_shown_by(call, entry) {
            self.update_record(call, |record| set_latest_failure(record, phase, report, at));
        }
        self.update_existing_record(call, |record| {
            if let Some(failures) = &mut record.failures {
                update_streak(failures, entry, at);
            }
        });
        self.reindex_failures(call);
    }

    /// Returns the failure that holds the call up from this entry on, if the entry changes that.
    fn failure_shown_by(&self, call: CallNumber, entry: &Entry) -> Option<(Phase, FailureReport)> {
        match entry {
            Entry::AttemptFailed { phase, report, .. } | Entry::AttemptDeferred { phase, report, .. } => {
                Some((*phase, report.clone()))
            }
            Entry::BreakerAwaited(hold) => Some((hold.phase, hold.report.clone())),
            // A step times out, and its check fails once and then answers. The step's own failure is what remains.
            Entry::Looked { .. } if self.failures_of(call).is_some() => {
                let (report, _) = self.step(call)?.forward.last.as_deref()?;
                Some((Phase::Forward, report.clone()))
            }
            // The worker was killed while it sent the step, so no attempt has failed. The run is held up all the same.
            Entry::Looked { found: Look::Pending, .. } => {
                let message = "the remote service is still processing the request";
                Some((Phase::Check, Code::Pending.report(Class::Unknown, message)))
            }
            _ => None,
        }
    }

    /// Notes whether the run still retries a call that has failed, and forgets the failures once the call has
    /// succeeded.
    fn reindex_failures(&mut self, call: CallNumber) {
        let Some(failures) = self.failures_of(call) else { return };
        let Some(step) = self.step(call) else { return };
        let is_retried = match step.status {
            StepStatus::Open => step.undone.is_none(),
            StepStatus::Done { .. } => failures.phase == Phase::Undo && step.is_unsettled(),
            StepStatus::Failed { .. } => false,
        };
        // A step that never completed keeps its failures, because they explain why its run has ended.
        let has_succeeded = step.output().is_some() && !is_retried;
        self.optional_mut().retried_calls.set(call, is_retried);
        if has_succeeded {
            self.update_existing_record(call, |record| record.failures = None);
        }
    }
}

/// Continues the call's series of failures, or starts one `at` that time.
fn set_latest_failure(record: &mut CallRecord, phase: Phase, report: FailureReport, at: Timestamp) {
    match &mut record.failures {
        Some(failures) => {
            failures.phase = phase;
            failures.report = report;
        }
        None => {
            record.failures =
                Some(Box::new(CallFailures { phase, since: at, report, streak: None, last_breaker: None }));
        }
    }
}

fn update_streak(failures: &mut CallFailures, entry: &Entry, at: Timestamp) {
    match entry {
        Entry::AttemptFailed { phase, .. } | Entry::AttemptDeferred { phase, .. } => {
            failures.streak = Some(Streak::extend(failures.streak, *phase, at));
        }
        Entry::Looked { found: Look::Pending, .. } => {
            failures.streak = Some(Streak::extend(failures.streak, Phase::Check, at));
        }
        Entry::BreakerAwaited(hold) => {
            failures.streak = None;
            failures.last_breaker = Some(hold.breaker.clone());
        }
        Entry::ReviewSettled { .. } => failures.streak = None,
        _ => {}
    }
}
