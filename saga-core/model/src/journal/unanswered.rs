//! Attempts with an unknown outcome, and their quiet time: the time until which their requests can still take effect.

use super::entry_fields::Phase;
use super::state::{Run, UnansweredAttempt};
use crate::contract::{Class, QuietPeriod};
use crate::key::Conflict;
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Returns whether the step's effect may or may not exist.
    #[doc(hidden)]
    pub fn is_in_doubt(&self, call: CallNumber) -> bool {
        self.step(call).is_some_and(|step| step.doubt.is_some())
    }

    /// Returns the quiet time of a step or of its undo, or `None` if every attempt was answered.
    ///
    /// The timeout counts from the last sign of the request, which is never before its start. For example, an attempt
    /// that timed out after 30 seconds was still running then, so its request gets another 30 seconds.
    pub(crate) fn quiet_time(&self, call: CallNumber, phase: Phase, period: QuietPeriod) -> Option<Timestamp> {
        let attempt = self.rare.as_ref()?.unanswered.get(&(call, phase == Phase::Undo))?;
        // A worker that stalls can send its request at any time until its lease ends.
        let given_up = self.lost_lease_end(call, phase).map_or(attempt.recorded, |end| end.max(attempt.recorded));
        let finished = given_up.max(attempt.last_seen.plus(period.timeout));
        Some(finished.plus(period.settle))
    }

    /// Returns whether the service has answered "in progress", for example with a 409, and given no result since.
    /// The request is then slower than its timeout says, so no quiet time can be trusted.
    #[doc(hidden)]
    pub fn is_reported_in_progress(&self, call: CallNumber) -> bool {
        let last_failure = self.step(call).and_then(|step| step.forward.last.as_deref());
        last_failure.is_some_and(|(report, _)| self.is_in_doubt(call) && self.is_in_progress_after(call, report.class))
    }

    /// Returns whether the request is reported as in progress once the step has failed with this class. That failure
    /// need not be recorded yet.
    pub(crate) fn is_in_progress_after(&self, call: CallNumber, class: Class) -> bool {
        let is_in_doubt = match class {
            Class::Unknown => true,
            Class::Transient => self.is_in_doubt(call),
            Class::Refused => return false,
        };
        is_in_doubt && self.key_forms(call, Phase::Forward).conflict == Some(Conflict::InProgress)
    }

    /// Like [`Run::is_reported_in_progress`], but also if the step's check has answered `Pending`. That answer holds
    /// until the doubt ends, a retry is refused, or a later check answers `CannotTell`.
    #[doc(hidden)]
    pub fn is_still_pending(&self, call: CallNumber) -> bool {
        let is_found_pending = self.rare.as_ref().is_some_and(|rare| rare.found_pending.contains(&call));
        self.is_reported_in_progress(call) || (self.is_in_doubt(call) && is_found_pending)
    }

    /// Returns the time until which a request can change the unknown outcome of a step or of its undo.
    #[doc(hidden)]
    pub fn in_progress_until(&self, call: CallNumber, period: QuietPeriod) -> Option<Timestamp> {
        let step = self.step(call).filter(|step| step.undone.is_none())?;
        step.doubt.and(self.quiet_time(call, Phase::Forward, period)).max(self.quiet_time(call, Phase::Undo, period))
    }

    /// Like [`Run::in_progress_until`], but whatever has been concluded about the step since.
    #[doc(hidden)]
    pub fn unanswered_until(&self, call: CallNumber, period: QuietPeriod) -> Option<Timestamp> {
        self.quiet_time(call, Phase::Forward, period).max(self.quiet_time(call, Phase::Undo, period))
    }

    /// Returns whether a `no_undo` step has returned an error although its effect may exist.
    #[doc(hidden)]
    pub fn has_failed_in_doubt(&self, call: CallNumber) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.failed_in_doubt.contains(&call))
    }

    /// Returns the steps and undos that have had an unanswered attempt.
    #[doc(hidden)]
    pub fn unanswered(&self) -> impl Iterator<Item = (CallNumber, Phase)> {
        let attempts = self.rare.iter().flat_map(|rare| rare.unanswered.keys());
        attempts.map(|&(call, is_undo)| (call, if is_undo { Phase::Undo } else { Phase::Forward }))
    }

    /// Returns when the latest attempt of the step, or of its undo, started.
    pub(super) fn attempt_start(&self, call: CallNumber, phase: Phase) -> Option<Timestamp> {
        match phase {
            Phase::Forward => self.last_retry(call).or(Some(self.step(call)?.intended)),
            Phase::Undo => self.rare.as_ref()?.undos.iter().rfind(|(undone, _)| *undone == call).map(|(_, at)| *at),
            Phase::Check => None,
        }
    }

    pub(super) fn note_unanswered(
        &mut self,
        call: CallNumber,
        phase: Phase,
        last_seen: Timestamp,
        recorded: Timestamp,
    ) {
        if phase != Phase::Check && self.step(call).is_some_and(|step| !step.transactional) {
            self.rare().unanswered.insert((call, phase == Phase::Undo), UnansweredAttempt { last_seen, recorded });
        }
    }
}
