//! Backoffs: the delays after failed attempts, which an operator may end.
//!
//! A wait that safety depends on is not a backoff. `decide` derives most of those from other times, and applies them
//! after the backoff. The wait of a check that has found nothing too early shares
//! [`Attempts::again`](super::Attempts::again), and is excluded here.

use super::{RetryCause, Run, StepState};
use crate::journal::entries::Phase;
use crate::run::{CallNumber, Timestamp};
use serde::{Deserialize, Serialize};

/// Identifies a backoff by the failed attempt before it. The serde names are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backoff {
    /// The call that waits.
    pub call: CallNumber,
    /// Whether the step, its check or its undo has failed.
    pub phase: Phase,
    /// The number of the failed attempt.
    pub attempt: u32,
}

impl Run {
    /// Returns the backoffs that hold the run up at `now`.
    #[doc(hidden)]
    pub fn backoffs(&self, now: Timestamp) -> impl Iterator<Item = Backoff> {
        self.unsettled_steps().filter_map(move |(call, _)| self.backoff_of(call, now))
    }

    /// Returns the backoff that holds this call up at `now`, if any.
    pub(crate) fn backoff_of(&self, call: CallNumber, now: Timestamp) -> Option<Backoff> {
        let is_stopped = self.ended().is_some() || self.open_review().is_some() || self.paused().is_some();
        let step = self.step(call)?;
        if is_stopped || !step.is_unsettled() || step.running().is_some() {
            return None;
        }
        let phase = self.waiting_phase(call, step, now)?;
        let attempts = step.attempts(phase);
        // A check that has answered "not yet" also waits until `again`, but it has no `last` failure.
        let has_failed = attempts.last.is_some() && attempts.urge != RetryCause::Asked;
        let is_waiting = attempts.again.is_some_and(|again| again > now);
        if has_failed && is_waiting { Some(Backoff { call, phase, attempt: attempts.started }) } else { None }
    }

    /// Returns the phase whose next attempt this unsettled step can be waiting for.
    fn waiting_phase(&self, call: CallNumber, step: &StepState, now: Timestamp) -> Option<Phase> {
        if step.neutralise || step.output().is_some() {
            Some(Phase::Undo)
        } else if step.is_checked() && step.check.again > Some(now) {
            Some(Phase::Check)
        } else if self.goes_forward(call) {
            Some(Phase::Forward)
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::Entry;
    use crate::run::RunId;

    fn after_failed_undo() -> Run {
        let report = r#""report":{"class":"transient","code":"http_503","message":"m"}"#;
        let entries = [
            r#"{"started":{"saga":"s","version":1,"fingerprint":7,"inputs":"{}"}}"#,
            r#"{"step_intended":{"call":0,"step":"a","inputs":"{}"}}"#,
            r#"{"attempt_lost":{"call":0,"phase":"forward"}}"#,
            r#"{"attempt_started":{"call":0,"phase":"undo","attempt":1}}"#,
            &format!(r#"{{"attempt_deferred":{{"call":0,"phase":"undo",{report},"again_in":900}}}}"#),
        ];
        let entries = entries.map(|entry| serde_json::from_str::<Entry>(entry).unwrap());
        let mut run = Run::begin(RunId(uuid::Uuid::nil()), &entries[0], Timestamp(0)).unwrap();
        entries[1..].iter().for_each(|entry| run.apply(entry, Timestamp(0)).unwrap());
        run
    }

    #[test]
    fn earlier_releases_read_an_ended_backoff_and_keep_waiting() {
        let entry = Entry::BackoffEnded { call: CallNumber(0), phase: Phase::Undo, item: 1, by: "anna".to_owned() };
        let stored = entry.to_stored().unwrap();
        for (read, left) in [(Entry::from_stored(&stored), 0), (serde_json::from_slice(&stored), 1)] {
            let (read, mut run) = (read.unwrap(), after_failed_undo());
            run.apply(&read, Timestamp(1)).unwrap();
            assert_eq!((read.kind(), run.has_taken(1), run.backoffs(Timestamp(1)).count()), ("dismissed", true, left));
        }
    }
}
