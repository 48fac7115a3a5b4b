//! A description of an accepted write, for the invariants.

use crate::context::Context;
use crate::record::Generation;
use crate::runs::{RunSnapshot, Runs};
use saga_model::journal::{Phase, Run, StepState};
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::time::Duration;

/// The longest delay that does not count as late. It covers a retried commit and a worker's next poll of a register.
pub(super) const TOLERANCE: Duration = Duration::from_millis(2_500);

/// The kinds of entries that start a call.
const CALLS: &[&str] = &[
    "step_intended",
    "wait_started",
    "wait_started_until",
    "value_drawn",
    "detached",
    "state_shown",
    "request_answered",
];

/// The kinds of entries that neither start a call nor give the body a result. All remaining kinds are *outcomes*.
const NEUTRAL: &[&str] = &[
    "valued",
    "labelled",
    "traced",
    "context_set",
    "step_queued",
    "claim_requested",
    "attempt_started",
    "taken_over",
    "breaker_awaited",
];

/// The input of the invariants that are checked after each commit.
pub(super) struct AfterCommit<'a> {
    pub(super) context: &'a Context,
    pub(super) runs: &'a Runs,
    /// The run that the commit has written to, including the new entries.
    pub(super) run: &'a RunSnapshot,
    pub(super) commit: &'a Commit,
}

/// The entries that one write has added to one run.
#[derive(Debug)]
pub(crate) struct Commit {
    pub(crate) run: RunId,
    /// The kind of each entry, and its call if it has one.
    pub(crate) entries: Vec<(&'static str, Option<CallNumber>)>,
    /// When the run's previous entry was written; `None` if the commit creates the run.
    pub(crate) previous: Option<Timestamp>,
    /// The version of the code that the committing worker runs.
    pub(crate) generation: Generation,
}

impl Commit {
    pub(super) fn has(&self, kind: &str) -> bool {
        self.entries.iter().any(|(known, _)| *known == kind)
    }

    fn calls_of(&self, kind: &str) -> impl Iterator<Item = CallNumber> {
        self.entries.iter().filter(move |(known, _)| *known == kind).filter_map(|(_, call)| *call)
    }

    pub(super) fn makes_a_call(&self) -> bool {
        self.entries.iter().any(|(kind, _)| CALLS.contains(kind))
    }

    pub(super) fn creates_the_first_call(&self) -> bool {
        self.entries.iter().any(|(kind, call)| CALLS.contains(kind) && *call == Some(CallNumber(0)))
    }

    /// Returns the calls for which the commit records a step's intent or the start of an attempt.
    pub(super) fn started_calls(&self) -> impl Iterator<Item = CallNumber> {
        self.calls_of("step_intended").chain(self.calls_of("attempt_started"))
    }

    /// Returns the steps that this commit causes to be sent.
    pub(super) fn sends<'a>(&'a self, run: &'a Run) -> impl Iterator<Item = (CallNumber, &'a StepState)> {
        self.started_calls()
            .filter_map(|call| Some((call, run.step(call)?)))
            .filter(|(_, step)| step.running() == Some(Phase::Forward))
    }

    /// Whether the commit sends the step without recording an outcome first. If so, the step was already ready at the
    /// previous commit, and something outside the run has delayed it.
    pub(super) fn was_ready_to_send(&self, call: CallNumber) -> bool {
        self.was_ready_for("step_intended", call) || self.was_ready_for("attempt_started", call)
    }

    /// Whether the commit has this entry, and no outcome precedes it. If so, the run could have written the entry at
    /// any time after its previous commit.
    pub(super) fn was_ready_for(&self, kind: &str, call: CallNumber) -> bool {
        for &(known, known_call) in &self.entries {
            if known == kind && known_call == Some(call) {
                return true;
            }
            let is_outcome = !CALLS.contains(&known) && !NEUTRAL.contains(&known);
            if is_outcome {
                return false;
            }
        }
        false
    }
}

/// Returns the latest of `time` and those of `others` that exist.
pub(super) fn latest(time: Timestamp, others: impl IntoIterator<Item = Option<Timestamp>>) -> Timestamp {
    others.into_iter().flatten().fold(time, Timestamp::max)
}
