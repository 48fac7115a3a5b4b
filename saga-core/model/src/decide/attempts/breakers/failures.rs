//! Which failures count towards opening a breaker, and how an outage keeps them from using up a retry policy.

use crate::contract::{Breaker, Class, OnUnknown, Retry, StepContract};
use crate::decide::attempts::outcome::{AuthoredOutcome, Outcome, policy};
use crate::exchange::{Code, FailureReport};
use crate::journal::{Entry, Phase, Run};
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// Returns `Ok` if the service has answered an attempt, `Err` if it has failed, and `None` if the outcome shows neither.
pub fn verdict(result: &AuthoredOutcome) -> Option<Result<(), &FailureReport>> {
    let report = match &result.outcome {
        Outcome::Done(_) | Outcome::Found(_) | Outcome::Undone => return Some(Ok(())),
        Outcome::Interrupted => return None,
        Outcome::Failed(report, _) | Outcome::Deferred(report, ..) => report,
    };
    let is_our_fault = matches!(
        result.code(),
        Some(Code::BlobStoreFailed | Code::KeyMismatch | Code::KeyReused | Code::UnrecordableOutput | Code::Panicked)
    );
    // A service that answers 429 with `Retry-After` is up, and sets the pace itself.
    let is_throttled = report.code.as_deref() == Some("http_429") && matches!(result.outcome, Outcome::Deferred(..));
    if is_our_fault || is_throttled {
        return None;
    }
    if report.class == Class::Refused { Some(Ok(())) } else { Some(Err(report)) }
}

/// An attempt for which [`verdict`] has found a failure of the service.
#[derive(Debug, Clone, Copy)]
pub struct ServiceFailure {
    /// The breaker of its step.
    pub breaker: Breaker,
    /// Whether the breaker is still closed after this failure.
    pub is_closed: bool,
    /// Whether the breaker holds back the new calls of the run's tenant.
    pub holds_new_calls: bool,
    /// The time of the failure.
    pub at: Timestamp,
}

impl ServiceFailure {
    /// Keeps the failure that `entry` records from counting against its retry policy if it is part of an outage.
    pub fn defer_during_outage(self, run: &Run, contract: &StepContract, entry: Entry, jitter: f64) -> Entry {
        let Entry::AttemptFailed { call, phase, report, error, again_in } = entry else { return entry };
        let policy = policy(contract, phase);
        // A payment without a key has timed out, for example. Not even an outage allows another attempt.
        let must_count = report.class == Class::Unknown && !is_repeatable(contract, policy, phase);
        if !must_count {
            let backoff = policy.delay(self.failures_for_backoff(run, call, phase), jitter);
            let was_last_undo = phase == Phase::Undo && again_in.is_none();
            if let Some(again_in) = self.uncounted_delay(run, call, backoff, was_last_undo) {
                return Entry::AttemptDeferred { call, phase, report, error, again_in };
            }
        }
        Entry::AttemptFailed { call, phase, report, error, again_in }
    }

    /// Ten orders always fail, while new ones succeed. Their backoff grows even with failures that use no attempt. They
    /// then leave the breaker's queue, so that it closes, and their attempts count again.
    fn failures_for_backoff(self, run: &Run, call: CallNumber, phase: Phase) -> u32 {
        let Some(attempts) = run.step(call).map(|step| step.attempts(phase)) else { return 1 };
        if self.is_closed || self.holds_new_calls { attempts.failed + 1 } else { attempts.started }
    }

    /// Returns the delay before the next attempt, unless the failure counts as usual.
    fn uncounted_delay(self, run: &Run, call: CallNumber, backoff: Duration, was_last_undo: bool) -> Option<Duration> {
        if !self.is_closed {
            return Some(backoff);
        }
        // At night, an outage may hit a single refund, which is too little to open the breaker. An undo therefore keeps
        // its last attempt until `max_wait`, and slows down as it waits.
        let waited = self.at.since(run.delayed_since(call).unwrap_or(self.at));
        if was_last_undo && waited < self.breaker.max_wait {
            return Some(backoff.max(self.breaker.probe_interval).max(waited / 8));
        }
        None
    }
}

/// Returns whether an attempt with an unknown outcome can be repeated any number of times.
pub(super) fn is_repeatable(step: &StepContract, policy: Retry, phase: Phase) -> bool {
    let is_harmless = phase == Phase::Check || step.is_read_only() || step.is_transactional();
    if is_harmless {
        return true;
    }
    // The author may have allowed only one attempt because a second one could do harm.
    if policy.times <= 1 {
        return false;
    }
    phase == Phase::Undo || (step.unknown == OnUnknown::Resolve && step.may_be_sent_again())
}
