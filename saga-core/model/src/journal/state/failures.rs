//! The failures that hold up a run. Lists, counts, filters by error code and causes are all derived from them.

use super::{Run, StepState};
use crate::exchange::{Code, FailureReport};
use crate::journal::entries::{End, Phase, Reason, Review};
use crate::run::{CallNumber, Timestamp};
use serde::Serialize;
use std::time::Duration;

/// A call *keeps failing* once it has failed again this long after its first failure.
///
/// The time between the two failures counts, not the time since the first. After an outage of a minute, a call that
/// waits ten minutes for its next attempt therefore needs nobody's attention.
const PERSISTENT_AFTER: Duration = Duration::from_secs(180);

/// A failure that holds up a run, or that preceded its end: see [`Run::failing_calls`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FailingCall {
    /// The call, or `None` for a review of the run as a whole.
    pub call: Option<CallNumber>,
    /// The name of the call's step.
    pub step: Option<String>,
    /// Whether the step itself, its check or its undo failed last.
    pub phase: Phase,
    /// The code of the latest error, such as `http_503`.
    pub code: Option<String>,
    /// The message of the latest error.
    pub message: String,
    /// The time of the first of the call's consecutive failures.
    #[serde(serialize_with = "crate::run::as_text")]
    pub since: Timestamp,
    /// The reason of the open review, if a person has to decide.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub review: Option<Reason>,
    /// The circuit breaker at which the call waits, if any.
    #[serde(skip)]
    pub breaker: Option<String>,
    #[serde(skip)]
    streak: Option<Streak>,
    #[serde(skip)]
    last_breaker: Option<String>,
    #[serde(skip)]
    error_before_wait: Option<String>,
}

impl FailingCall {
    /// Returns the message of an attempt that has failed with this call's code. A call that waits at a breaker has
    /// none if it was never sent.
    #[doc(hidden)]
    pub fn attempt_error(&self) -> Option<&str> {
        if self.breaker.is_some() { self.error_before_wait.as_deref() } else { Some(&self.message) }
    }

    /// Returns `Forward` if the engine is retrying the step, and `Undo` if it is retrying the undo. A check counts for
    /// the one that it follows. Returns `None` if nothing has failed since the latest review or wait at a breaker.
    #[doc(hidden)]
    pub fn retried_operation(&self) -> Option<Phase> {
        self.streak.map(|streak| streak.operation)
    }

    /// Returns whether that operation has been failing for long enough to notify its owner.
    #[doc(hidden)]
    pub fn keeps_failing(&self) -> bool {
        self.streak.is_some_and(Streak::is_persistent)
    }

    /// Returns whether the call waits at this breaker, or has failed ever since it did. For example, the only run of an
    /// outage sends all the probes, and spends most of its time in their backoffs.
    #[doc(hidden)]
    pub fn has_waited_at(&self, breaker: &str) -> bool {
        self.last_breaker.as_deref() == Some(breaker)
    }
}

impl Run {
    /// Returns the engine's code for the latest failure of a step, its check or its undo. A step that has returned its
    /// own error has none, even if it has named that error like one of the engine's.
    pub(crate) fn failure_code(&self, call: CallNumber, phase: Phase) -> Option<Code> {
        let (failure, _) = self.step(call)?.attempts(phase).last.as_deref()?;
        if self.has_own_code(call, failure) { None } else { Code::of(failure) }
    }

    /// Returns whether this is a failure of the call for which the application has chosen a reserved code.
    pub(crate) fn has_own_code(&self, call: CallNumber, failure: &FailureReport) -> bool {
        let Some(own_failures) = &self.record(call).own_failures else { return false };
        [Phase::Forward, Phase::Check, Phase::Undo]
            .into_iter()
            .any(|phase| own_failures[phase].as_ref() == Some(failure))
    }

    /// Returns the run's current failures, in call order:
    ///
    /// - in review, the failure that the review is about;
    /// - otherwise, if the run is open and not paused, the calls that it is retrying;
    /// - if it has ended without completing, the calls that never succeeded.
    ///
    /// An attempt that was lost with its worker is not a failure of the step.
    pub fn failing_calls(&self) -> Vec<FailingCall> {
        match (self.ended(), self.open_review()) {
            (Some(End::Completed { .. }), _) => Vec::new(),
            (Some(_), _) => self.optional().calls.iter().filter_map(|(call, _)| self.failing_call(call)).collect(),
            (None, Some(review)) => vec![self.reviewed_failure(review)],
            (None, None) if self.paused().is_some() => Vec::new(),
            (None, None) => self.retried_calls().filter_map(|call| self.failing_call(call)).collect(),
        }
    }

    /// Returns the failures of one call since its latest success, if it has any.
    #[doc(hidden)]
    pub fn failing_call(&self, call: CallNumber) -> Option<FailingCall> {
        let failures = self.failures_of(call)?;
        Some(FailingCall {
            call: Some(call),
            step: self.step(call).map(|step| step.step.clone()),
            phase: failures.phase,
            code: code_of(&failures.report),
            message: failures.report.message.clone(),
            since: failures.since,
            review: None,
            breaker: self.breaker_wait(call).map(|wait| wait.hold.breaker.clone()),
            streak: failures.streak,
            last_breaker: failures.last_breaker.clone(),
            error_before_wait: self.error_before_wait(call),
        })
    }

    /// Returns the latest error of a call that waits at a breaker, if it has the code that has opened the breaker.
    fn error_before_wait(&self, call: CallNumber) -> Option<String> {
        let hold = &self.breaker_wait(call)?.hold;
        let step = self.step(call)?;
        // A charge has failed, for example, and its check is the attempt that waits.
        let (failure, _) = step.attempts(hold.phase).last.as_deref().or(step.forward.last.as_deref())?;
        let has_same_code = match code_of(failure) {
            Some(code) => hold.report.code == Some(code),
            None => Code::of(&hold.report) == Some(Code::BreakerOpen),
        };
        if has_same_code { Some(failure.message.clone()) } else { None }
    }

    /// Returns the failure that the open review is about.
    fn reviewed_failure(&self, review: &Review) -> FailingCall {
        // A review need not follow a failed attempt. For example, one about the run as a whole has no call.
        let failures = review.call.and_then(|call| self.failures_of(call));
        let phase = match failures {
            Some(failures) => failures.phase,
            None if matches!(review.reason, Reason::UndoFailed | Reason::UndoRefused) => Phase::Undo,
            None => Phase::Forward,
        };
        FailingCall {
            call: review.call,
            step: review.call.and_then(|call| self.step(call)).map(|step| step.step.clone()),
            phase,
            code: code_of(&review.last),
            message: review.last.message.clone(),
            since: failures.map_or(self.updated, |failures| failures.since),
            review: Some(review.reason),
            breaker: None,
            streak: None,
            last_breaker: None,
            error_before_wait: None,
        }
    }

    /// Returns the first call that is being retried, with its latest failure.
    pub(crate) fn first_retried(&self) -> Option<(CallNumber, &StepState, &FailureReport)> {
        let call = self.retried_calls().next()?;
        Some((call, self.step(call)?, &self.failures_of(call)?.report))
    }

    fn retried_calls(&self) -> impl Iterator<Item = CallNumber> {
        self.optional().retried_calls.iter().filter(|call| !self.waits_for_other_undos(*call))
    }

    pub(in crate::journal) fn failures_of(&self, call: CallNumber) -> Option<&CallFailures> {
        self.record(call).failures.as_deref()
    }
}

/// Returns the code of a failure. An empty code counts as none.
fn code_of(report: &FailureReport) -> Option<String> {
    report.code.clone().filter(|code| !code.is_empty())
}

/// A series of failures that has not ended in success.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CallFailures {
    /// The phase of the latest failure.
    pub(crate) phase: Phase,
    /// The time of the first failure.
    pub(crate) since: Timestamp,
    /// The latest failure.
    pub(crate) report: FailureReport,
    pub(crate) streak: Option<Streak>,
    /// The latest breaker at which the call has waited.
    pub(crate) last_breaker: Option<String>,
}

/// The failures of a step or of its undo since the call's latest review, or its latest wait at a breaker. Those two
/// have notices of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Streak {
    /// `Forward` or `Undo`.
    operation: Phase,
    first: Timestamp,
    latest: Timestamp,
}

impl Streak {
    /// Adds a failure. That of a check counts for the operation that it follows, because the two may alternate.
    pub(crate) fn extend(earlier: Option<Streak>, phase: Phase, at: Timestamp) -> Streak {
        match earlier {
            Some(streak) if phase == Phase::Check || phase == streak.operation => Streak { latest: at, ..streak },
            _ if phase == Phase::Undo => Streak { operation: Phase::Undo, first: at, latest: at },
            _ => Streak { operation: Phase::Forward, first: at, latest: at },
        }
    }

    fn is_persistent(self) -> bool {
        self.latest.since(self.first) >= PERSISTENT_AFTER
    }
}
