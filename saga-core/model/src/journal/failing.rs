//! The failures that hold up a run. Lists, counts, filters by error code and causes are all derived from them.

use super::call_failures::{CallFailures, Streak};
use super::entry::Entry;
use super::entry_fields::{End, Look, Phase};
use super::review::Reason;
use super::state::{Run, StepState, StepStatus};
use crate::contract::Class;
use crate::exchange::FailureReport;
use crate::run::{CallNumber, Timestamp};
use serde::Serialize;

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
}

impl FailingCall {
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
    /// Returns the run's current failures, in call order:
    ///
    /// - in review, the failure that the review is about;
    /// - otherwise, if the run is open and not paused, the calls that it is retrying;
    /// - if it has ended without completing, the calls that never succeeded.
    ///
    /// An attempt that was lost with its worker is not a failure of the step.
    pub fn failing_calls(&self) -> Vec<FailingCall> {
        let unresolved = self.rare.iter().flat_map(|rare| &rare.failures);
        let calls: Vec<CallNumber> = match (self.ended(), self.open_review()) {
            (Some(End::Completed { .. }), _) => Vec::new(),
            (Some(_), _) => unresolved.map(|(call, _)| *call).collect(),
            (None, Some(review)) => {
                let is_undo = matches!(review.reason, Reason::UndoFailed | Reason::UndoRefused);
                let (phase, since) = match review.call.and_then(|call| self.failure(call)) {
                    Some(failures) => (failures.phase, failures.since),
                    None => (if is_undo { Phase::Undo } else { Phase::Forward }, self.updated),
                };
                let failures =
                    CallFailures { phase, since, report: review.last.clone(), streak: None, last_breaker: None };
                return vec![self.describe_failures(review.call, &failures, Some(review.reason))];
            }
            (None, None) if self.paused().is_some() => Vec::new(),
            (None, None) => self.retried_calls().collect(),
        };
        calls.into_iter().filter_map(|call| self.failing_call(call)).collect()
    }

    /// Returns the failures of one call since its latest success, if it has any.
    #[doc(hidden)]
    pub fn failing_call(&self, call: CallNumber) -> Option<FailingCall> {
        Some(self.describe_failures(Some(call), self.failure(call)?, None))
    }

    fn describe_failures(
        &self,
        call: Option<CallNumber>,
        failures: &CallFailures,
        review: Option<Reason>,
    ) -> FailingCall {
        FailingCall {
            call,
            step: call.and_then(|call| self.step(call)).map(|step| step.step.clone()),
            phase: failures.phase,
            code: failures.report.code.clone().filter(|code| !code.is_empty()),
            message: failures.report.message.clone(),
            since: failures.since,
            review,
            breaker: call
                .filter(|_| review.is_none())
                .and_then(|call| Some(self.breaker_wait(call)?.hold.breaker.clone())),
            streak: failures.streak,
            last_breaker: failures.last_breaker.clone(),
        }
    }

    /// Returns the first call that is being retried, with its latest failure.
    pub(crate) fn first_retried(&self) -> Option<(CallNumber, &StepState, &FailureReport)> {
        let call = self.retried_calls().next()?;
        Some((call, self.step(call)?, &self.failure(call)?.report))
    }

    fn retried_calls(&self) -> impl Iterator<Item = CallNumber> {
        self.rare.iter().flat_map(|rare| rare.retried.iter()).filter(|call| !self.waits_for_other_undos(*call))
    }

    fn failure(&self, call: CallNumber) -> Option<&CallFailures> {
        self.rare.as_ref()?.failures.get(&call).map(|failure| &**failure)
    }

    /// Tracks the failures of `call`, which `entry` has just changed.
    pub(super) fn track_failure(&mut self, call: CallNumber, entry: &Entry, at: Timestamp) {
        let latest = match entry {
            Entry::AttemptFailed { phase, report, .. } | Entry::AttemptDeferred { phase, report, .. } => {
                Some((*phase, report.clone()))
            }
            Entry::BreakerAwaited(hold) => Some((hold.phase, hold.report.clone())),
            // For example, the worker was killed while it sent the step, so no attempt has reported a failure.
            Entry::Looked { found: Look::Pending, .. } if self.failure(call).is_none() => {
                let message = "the remote service is still processing the request";
                Some((Phase::Check, FailureReport::internal(Class::Unknown, "pending", message)))
            }
            _ if self.failure(call).is_none() => return,
            // The check works again, so the step's own failure is what remains.
            Entry::Looked { .. } => {
                self.step(call).and_then(|step| Some((Phase::Forward, step.forward.last.as_ref()?.0.clone())))
            }
            _ => None,
        };
        if let Some((phase, report)) = latest {
            let (since, streak, last_breaker) = match self.rare().failures.remove(&call) {
                Some(earlier) => (earlier.since, earlier.streak, earlier.last_breaker),
                None => (at, None, None),
            };
            self.rare().failures.insert(call, Box::new(CallFailures { phase, since, report, streak, last_breaker }));
        }
        if let Some(failures) = self.rare().failures.get_mut(&call) {
            failures.streak = match entry {
                Entry::AttemptFailed { phase, .. } | Entry::AttemptDeferred { phase, .. } => {
                    Some(Streak::extend(failures.streak, *phase, at))
                }
                Entry::Looked { found: Look::Pending, .. } => Some(Streak::extend(failures.streak, Phase::Check, at)),
                Entry::BreakerAwaited(_) | Entry::ReviewSettled { .. } => None,
                _ => failures.streak,
            };
            if let Entry::BreakerAwaited(hold) = entry {
                failures.last_breaker = Some(hold.breaker.clone());
            }
        }
        let (Some(step), Some(CallFailures { phase, .. })) = (self.step(call), self.failure(call)) else { return };
        let (is_retried, is_resolved) = match step.status {
            StepStatus::Open => (step.undone.is_none(), false),
            StepStatus::Failed { .. } => (false, false),
            StepStatus::Done { .. } if *phase == Phase::Undo && step.is_unsettled() => (true, false),
            StepStatus::Done { .. } => (false, true),
        };
        self.rare().retried.set(call, is_retried);
        if is_resolved {
            self.rare().failures.remove(&call);
        }
    }
}
