//! Turns the result of an attempt into the entry that records it. That entry fixes two things for later decisions:
//!
//! - The backoff before the next attempt, if there can be one. Whether it is safe is decided later.
//! - Whether a check that finds nothing has ruled the effect out. It has only if no request can still take effect, and
//!   the check cannot have missed the effect.

use crate::contract::{Class, QuietPeriod, Retry, StepContract};
use crate::decide::attempts::blob_store;
use crate::exchange::{Author, CheckResult, Code, FailureReport};
use crate::journal::{By, Entry, Look, Phase, RecoveryEvent, Run, StepState};
use crate::key::UsedForms;
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// The cap on a delay from `Failure::retry_after`. An absurd value would otherwise stall a run unnoticed.
const MAX_REQUESTED_DELAY: Duration = Duration::from_secs(24 * 3_600);

/// Takes over from a step's exhausted policy while the service reports that its request is in progress.
///
/// A database takes five minutes to create, and the step's five attempts all get "in progress" within the first.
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
    AuthoredOutcome { outcome, author: Author::Engine }.entries(run, contract, call, phase, started, jitter)
}

/// The result of an attempt, and who has chosen its error code.
#[derive(Debug, Clone)]
pub struct AuthoredOutcome {
    /// The result.
    pub outcome: Outcome,
    /// The author of its failure, if it has one.
    pub author: Author,
}

impl AuthoredOutcome {
    /// Returns the entries that record this outcome. The arguments are those of [`outcome`].
    pub fn entries(
        self,
        run: &Run,
        contract: &StepContract,
        call: CallNumber,
        phase: Phase,
        started: Timestamp,
        jitter: f64,
    ) -> Vec<Entry> {
        let Some(step) = run.step(call) else { return Vec::new() };
        let has_reserved_name = self.outcome.failure().and_then(Code::of).is_some_and(Code::is_reserved);
        let has_blob_store_failed = self.code() == Some(Code::BlobStoreFailed);
        let attempt = Attempt { run, contract, call, step, phase, started, jitter, has_blob_store_failed };
        let mut entries = vec![match self.outcome {
            Outcome::Done(output) => Entry::StepDone { call, output, by: By::Reply },
            Outcome::Found(result) => attempt.checked(result),
            Outcome::Undone => Entry::Undone { call, by: By::Reply },
            Outcome::Failed(report, error) => attempt.failed(report, error),
            Outcome::Deferred(report, error, requested_delay) => attempt.deferred(report, error, requested_delay),
            Outcome::Interrupted => Entry::AttemptInterrupted { call, phase },
        }];
        if has_reserved_name && self.author == Author::Application {
            entries.push(Entry::OwnCodeUsed { call, phase });
        }
        entries
    }

    /// Returns the code of the failure, if the engine has chosen it.
    pub(crate) fn code(&self) -> Option<Code> {
        match self.author {
            Author::Engine => Code::of(self.outcome.failure()?),
            Author::Application => None,
        }
    }

    /// Returns what a later retry, check or undo must know about the attempt's use of its key.
    pub fn needed_later(&self, contract: &StepContract, used: UsedForms) -> UsedForms {
        match &self.outcome {
            // The undo must name the effect as the step did.
            Outcome::Done(_) if contract.is_compensable() => used.answered(),
            Outcome::Done(_) | Outcome::Found(_) | Outcome::Undone => UsedForms::default(),
            Outcome::Failed(report, _) | Outcome::Deferred(report, ..) => {
                // An undo sends two different writes under one key, and the second is withheld. The first was sent,
                // whatever the class of the failure.
                let is_partly_sent = self.code() == Some(Code::KeyReused);
                if report.class == Class::Unknown || is_partly_sent { used } else { UsedForms::default() }
            }
            Outcome::Interrupted => used,
        }
    }
}

impl From<Outcome> for AuthoredOutcome {
    fn from(outcome: Outcome) -> Self {
        AuthoredOutcome { outcome, author: Author::Engine }
    }
}

/// An attempt that has ended. `run` and `step` do not have its outcome yet.
struct Attempt<'a> {
    run: &'a Run,
    contract: &'a StepContract,
    call: CallNumber,
    step: &'a StepState,
    phase: Phase,
    started: Timestamp,
    jitter: f64,
    has_blob_store_failed: bool,
}

impl Attempt<'_> {
    /// Records the answer of a check.
    fn checked(&self, result: CheckResult<Payload>) -> Entry {
        let call = self.call;
        match result {
            // After a restore, a completed step is checked again to confirm that its effect still exists.
            CheckResult::Applied(_) if self.step.output().is_some() => Entry::Recovery(RecoveryEvent::Confirmed(call)),
            CheckResult::Applied(output) => Entry::StepDone { call, output, by: By::Check },
            CheckResult::NotApplied => self.found_nothing(),
            CheckResult::Pending => Entry::Looked { call, found: Look::Pending, again_in: self.next_check_delay() },
            CheckResult::CannotTell => Entry::Looked { call, found: Look::CannotTell, again_in: None },
        }
    }

    /// Records a check that has found nothing. That rules the effect out only if none of these cases applies.
    fn found_nothing(&self) -> Entry {
        let Attempt { run, contract, call, started, .. } = *self;
        let cannot_tell = Entry::Looked { call, found: Look::CannotTell, again_in: None };

        // The service has answered a retry with "in progress", so the request outlasts its timeout. Only the answer to
        // another retry can show that it has ended.
        if run.is_reported_in_progress(call) {
            return cannot_tell;
        }
        // A charge times out, and is looked up a second later. The request may still arrive, or the lookup may lag, so
        // the check is repeated, at the latest at the quiet time.
        if let Some(quiet_time) = run.quiet_time(call, Phase::Forward, QuietPeriod::of(contract))
            && started < quiet_time
        {
            let remaining = quiet_time.since(started);
            let again_in = self.next_check_delay().map_or(remaining, |delay| delay.min(remaining));
            return Entry::Looked { call, found: Look::NotYet, again_in: Some(again_in) };
        }
        // A deploy adds a `region` with a default, which the step was sent without. The check may have looked in the
        // wrong place.
        if run.converted(call, Phase::Check).is_lossy {
            return cannot_tell;
        }
        // An import has written half of its rows, and the check looks for the finished import. Those rows still exist.
        if run.is_partly_done(call) {
            return cannot_tell;
        }
        // This ends the doubt, so even a step that is not idempotent may be sent again. If the step declares no `settle`,
        // it rests on the default. Should the step then fail, `unknown_outcome::fail` still undoes it where that is safe.
        Entry::Looked { call, found: Look::NotApplied, again_in: None }
    }

    /// Returns the delay before the next check, or `None` if this was the last that the check's policy allows.
    fn next_check_delay(&self) -> Option<Duration> {
        let policy = self.contract.verification?.retry;
        let checks = self.step.check.failed + 1;
        if policy.allows_another(checks) { Some(policy.delay(checks, self.jitter)) } else { None }
    }

    /// Records a failure. It counts against the retry policy, unless it is an early failure of the blob store.
    fn failed(&self, report: FailureReport, error: Option<Payload>) -> Entry {
        let Attempt { call, phase, .. } = *self;
        let report = self.classify(report);
        if self.has_blob_store_failed
            && phase == Phase::Forward
            && let Some(again_in) = blob_store::uncounted_delay(self.step, self.jitter)
        {
            return Entry::AttemptDeferred { call, phase, report, error, again_in };
        }
        let again_in = self.backoff(report.class);
        Entry::AttemptFailed { call, phase, report, error, again_in }
    }

    /// Returns the delay before the attempt that follows a failure of this class, or `None` if none is planned.
    fn backoff(&self, class: Class) -> Option<Duration> {
        if class == Class::Refused {
            return None;
        }
        let policy = policy(self.contract, self.phase);
        let failures = self.step.attempts(self.phase).failed + 1;
        if policy.allows_another(failures) {
            return Some(policy.delay(failures, self.jitter));
        }
        let is_in_progress = self.phase == Phase::Forward && self.run.is_in_progress_after(self.call, class);
        if is_in_progress && WHILE_IN_PROGRESS.allows_another(failures) {
            let own_delay = policy.delay(failures, self.jitter);
            return Some(own_delay.max(WHILE_IN_PROGRESS.delay(failures, self.jitter)));
        }
        None
    }

    /// Records a failure after which the service has asked for a delay, as with `Retry-After`. It does not count
    /// against the retry policy. The delay is capped at a day, but is never shorter than the normal backoff.
    fn deferred(&self, report: FailureReport, error: Option<Payload>, requested_delay: Duration) -> Entry {
        let Attempt { call, phase, .. } = *self;
        let normal_backoff = policy(self.contract, phase).delay(self.step.attempts(phase).started, self.jitter);
        let again_in = requested_delay.min(MAX_REQUESTED_DELAY).max(normal_backoff);
        Entry::AttemptDeferred { call, phase, report: self.classify(report), error, again_in }
    }

    /// Corrects the class of a failure where the engine knows better than the step.
    fn classify(&self, mut report: FailureReport) -> FailureReport {
        if self.has_blob_store_failed && blob_store::may_have_an_effect(self.contract, self.phase) {
            report.class = Class::Unknown;
        }
        // A transactional step times out. It has not committed, so it has no effect.
        if report.class == Class::Unknown && self.step.transactional {
            report.class = Class::Transient;
        }
        report
    }
}

/// Returns the retry policy of a phase, from a contract that holds the effective policies.
pub(crate) fn policy(contract: &StepContract, phase: Phase) -> Retry {
    match phase {
        Phase::Forward => contract.retry,
        Phase::Undo => contract.undo_retry,
        Phase::Check => contract.verification.map_or(contract.retry, |verification| verification.retry),
    }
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

    fn failure(&self) -> Option<&FailureReport> {
        match self {
            Outcome::Failed(report, _) | Outcome::Deferred(report, ..) => Some(report),
            Outcome::Done(_) | Outcome::Found(_) | Outcome::Undone | Outcome::Interrupted => None,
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
