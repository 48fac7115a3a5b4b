//! Turns the result of an attempt into entries. Computes the backoff, and decides whether "not found" is conclusive.

use super::blob_store;
use crate::contract::{Class, QuietPeriod, Retry, StepContract};
use crate::exchange::{CheckResult, FailureReport, KEY_REUSED};
use crate::journal::{By, Entry, Look, Phase, RecoveryEvent, Run, StepState};
use crate::key::UsedForms;
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// The cap on a delay from `Failure::retry_after`. An absurd value would otherwise stall a run unnoticed.
const MAX_REQUESTED_DELAY: Duration = Duration::from_secs(24 * 3_600);

/// Takes over from a step's exhausted policy while the service reports that its request is in progress.
const WHILE_IN_PROGRESS: Retry = Retry::PATIENT;

/// The result of an attempt.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Outcome {
    /// The step returned this output.
    Done(Payload),
    /// The check returned this answer.
    Found(CheckResult<Payload>),
    /// The undo succeeded.
    Undone,
    /// The attempt failed. The payload is the step's own error, if it returned one.
    Failed(FailureReport, Option<Payload>),
    /// Like `Failed`, but the remote service asked for this delay before the next attempt.
    Deferred(FailureReport, Option<Payload>, Duration),
    /// The worker dropped the attempt because it is shutting down.
    Interrupted,
}

impl Outcome {
    /// Returns the value of the `outcome` label in metrics.
    #[doc(hidden)]
    pub fn label(&self) -> &'static str {
        match self {
            Outcome::Done(_) | Outcome::Found(_) | Outcome::Undone => "answered",
            Outcome::Failed(report, _) | Outcome::Deferred(report, ..) => match report.class {
                Class::Transient => "transient",
                Class::Refused => "refused",
                Class::Unknown => "unknown",
            },
            Outcome::Interrupted => "interrupted",
        }
    }

    /// Returns what a later retry, check or undo must know about the attempt's use of its key.
    #[doc(hidden)]
    pub fn needed_later(&self, contract: &StepContract, used: UsedForms) -> UsedForms {
        match self {
            Outcome::Done(_) if contract.is_compensable() => used.answered(),
            Outcome::Failed(report, _) | Outcome::Deferred(report, ..) if report.class == Class::Unknown => used,
            // Such an undo may have done a part of its work.
            _ if self.error_type() == Some(KEY_REUSED) => used,
            Outcome::Interrupted => used,
            _ => UsedForms::default(),
        }
    }

    /// Returns the value of `error.type` in spans, or `None` if the attempt succeeded.
    #[doc(hidden)]
    pub fn error_type(&self) -> Option<&str> {
        match self {
            Outcome::Done(_) | Outcome::Found(_) | Outcome::Undone => None,
            Outcome::Failed(report, _) | Outcome::Deferred(report, ..) => report.code.as_deref().or(Some(self.label())),
            Outcome::Interrupted => Some(self.label()),
        }
    }
}

/// Returns the entries that record an outcome. `started` is the start of the attempt by the store's clock, and `jitter`
/// is a random number between 0 and 1. `contract` must hold the effective retry policies.
pub fn outcome(
    run: &Run,
    contract: &StepContract,
    call: CallNumber,
    phase: Phase,
    outcome: Outcome,
    started: Timestamp,
    jitter: f64,
) -> Vec<Entry> {
    let Some(step) = run.step(call) else { return Vec::new() };
    let classify = |report: FailureReport| match blob_store::class(&report, contract, phase) {
        // A transactional step that did not commit has no effect, whatever its error claims.
        Class::Unknown if step.transactional => FailureReport { class: Class::Transient, ..report },
        class => FailureReport { class, ..report },
    };
    vec![match outcome {
        Outcome::Done(output) => Entry::StepDone { call, output, by: By::Reply },
        Outcome::Found(CheckResult::Applied(_)) if step.output().is_some() => {
            Entry::Recovery(RecoveryEvent::Confirmed(call))
        }
        Outcome::Found(CheckResult::Applied(output)) => Entry::StepDone { call, output, by: By::Check },
        Outcome::Found(CheckResult::NotApplied) => not_found(run, step, contract, call, started, jitter),
        Outcome::Found(CheckResult::Pending) => {
            let again_in = next_check_delay(step, contract, jitter);
            Entry::Looked { call, found: Look::Pending, again_in }
        }
        Outcome::Found(CheckResult::CannotTell) => Entry::Looked { call, found: Look::CannotTell, again_in: None },
        Outcome::Undone => Entry::Undone { call, by: By::Reply },
        Outcome::Interrupted => Entry::AttemptInterrupted { call, phase },
        Outcome::Deferred(report, error, wait) => {
            // Keep the normal backoff as a minimum, and retry at least once a day.
            let delay = policy(contract, phase).delay(step.attempts(phase).started, jitter);
            let again_in = wait.min(MAX_REQUESTED_DELAY).max(delay);
            Entry::AttemptDeferred { call, phase, report: classify(report), error, again_in }
        }
        Outcome::Failed(report, error)
            if phase == Phase::Forward
                && let Some(again_in) = blob_store::uncounted_delay(step, &report, jitter) =>
        {
            Entry::AttemptDeferred { call, phase, report: classify(report), error, again_in }
        }
        Outcome::Failed(report, error) => {
            let report = classify(report);
            let failures = step.attempts(phase).failed + 1;
            let policy = policy(contract, phase);
            let is_in_progress = phase == Phase::Forward && run.is_in_progress_after(call, report.class);
            let again_in = if report.class == Class::Refused {
                None
            } else if policy.allows_another(failures) {
                Some(policy.delay(failures, jitter))
            } else if is_in_progress && WHILE_IN_PROGRESS.allows_another(failures) {
                Some(policy.delay(failures, jitter).max(WHILE_IN_PROGRESS.delay(failures, jitter)))
            } else {
                None
            };
            Entry::AttemptFailed { call, phase, report, error, again_in }
        }
    }]
}

pub(super) fn policy(contract: &StepContract, phase: Phase) -> Retry {
    match phase {
        Phase::Forward => contract.retry,
        Phase::Undo => contract.undo_retry,
        Phase::Check => contract.verification.map_or(contract.retry, |verification| verification.retry),
    }
}

/// "Not found" right after a lost reply proves nothing: the request may still arrive, or the lookup may lag.
fn not_found(
    run: &Run,
    step: &StepState,
    contract: &StepContract,
    call: CallNumber,
    started: Timestamp,
    jitter: f64,
) -> Entry {
    let quiet_time = run.quiet_time(call, Phase::Forward, QuietPeriod::of(contract)).unwrap_or(started);
    let (found, again_in) = if run.is_reported_in_progress(call) {
        // Only the answer to a retry can show that such a request has ended.
        (Look::CannotTell, None)
    } else if started < quiet_time {
        let remaining = quiet_time.since(started);
        let next_delay = next_check_delay(step, contract, jitter);
        (Look::NotYet, Some(next_delay.map_or(remaining, |delay| delay.min(remaining))))
    } else if run.converted(call, Phase::Check).is_lossy {
        // A changed type gives the check a value that the step lacked, so it may have looked in the wrong place.
        (Look::CannotTell, None)
    } else if run.is_partly_done(call) {
        // An import has written half of its rows, and the check looks for the finished import. Those rows still exist.
        (Look::CannotTell, None)
    } else {
        (Look::NotApplied, None)
    };
    Entry::Looked { call, found, again_in }
}

fn next_check_delay(step: &StepState, contract: &StepContract, jitter: f64) -> Option<Duration> {
    let policy = contract.verification?.retry;
    let failures = step.check.failed + 1;
    policy.allows_another(failures).then(|| policy.delay(failures, jitter))
}
