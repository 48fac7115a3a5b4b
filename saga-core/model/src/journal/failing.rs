//! The failures that hold up a run. Lists, counts, filters by error code and causes are all derived from them.

use super::entry::Entry;
use super::entry_fields::{End, Phase};
use super::review::Reason;
use super::state::{Run, StepState, StepStatus};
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
        let describe = |call: Option<CallNumber>, phase, since, report: &FailureReport, review| FailingCall {
            call,
            step: call.and_then(|call| self.step(call)).map(|step| step.step.clone()),
            phase,
            code: report.code.clone().filter(|code| !code.is_empty()),
            message: report.message.clone(),
            since,
            review,
            breaker: call
                .filter(|_| review.is_none())
                .and_then(|call| Some(self.breaker_wait(call)?.hold.breaker.clone())),
        };
        let unresolved = self.rare.iter().flat_map(|rare| &rare.failures);
        let calls: Vec<CallNumber> = match (self.ended(), self.open_review()) {
            (Some(End::Completed { .. }), _) => Vec::new(),
            (Some(_), _) => unresolved.map(|(call, _)| *call).collect(),
            (None, Some(review)) => {
                let is_undo = matches!(review.reason, Reason::UndoFailed | Reason::UndoRefused);
                let (phase, since) = match review.call.and_then(|call| self.failure(call)) {
                    Some((phase, since, _)) => (*phase, *since),
                    None => (if is_undo { Phase::Undo } else { Phase::Forward }, self.updated),
                };
                return vec![describe(review.call, phase, since, &review.last, Some(review.reason))];
            }
            (None, None) if self.paused().is_some() => Vec::new(),
            (None, None) => self.retried_calls().collect(),
        };
        let failures = calls.into_iter().filter_map(|call| Some((call, self.failure(call)?)));
        failures.map(|(call, (phase, since, report))| describe(Some(call), *phase, *since, report, None)).collect()
    }

    /// Returns the first call that is being retried, with its latest failure.
    pub(crate) fn first_retried(&self) -> Option<(CallNumber, &StepState, &FailureReport)> {
        let call = self.retried_calls().next()?;
        Some((call, self.step(call)?, &self.failure(call)?.2))
    }

    fn retried_calls(&self) -> impl Iterator<Item = CallNumber> {
        self.rare.iter().flat_map(|rare| rare.retried.iter()).filter(|call| !self.waits_for_other_undos(*call))
    }

    fn failure(&self, call: CallNumber) -> Option<&(Phase, Timestamp, FailureReport)> {
        self.rare.as_ref()?.failures.get(&call).map(|failure| &**failure)
    }

    /// Tracks the failures of `call`, which `entry` has just changed.
    pub(super) fn track_failure(&mut self, call: CallNumber, entry: &Entry, at: Timestamp) {
        let latest = match entry {
            Entry::AttemptFailed { phase, report, .. } | Entry::AttemptDeferred { phase, report, .. } => {
                Some((*phase, report.clone()))
            }
            Entry::BreakerAwaited(hold) => Some((hold.phase, hold.report.clone())),
            _ if self.failure(call).is_none() => return,
            // The check works again, so the step's own failure is what remains.
            Entry::Looked { .. } => {
                self.step(call).and_then(|step| Some((Phase::Forward, step.forward.last.as_ref()?.0.clone())))
            }
            _ => None,
        };
        if let Some((phase, report)) = latest {
            let since = self.failure(call).map_or(at, |(_, since, _)| *since);
            self.rare().failures.insert(call, Box::new((phase, since, report)));
        }
        let (Some(step), Some((phase, ..))) = (self.step(call), self.failure(call)) else { return };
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
