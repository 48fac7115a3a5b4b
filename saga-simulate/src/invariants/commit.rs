//! One accepted write, as the invariants see it.

use crate::record::Generation;
use saga_model::journal::{Phase, Run, StepState};
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::time::Duration;

/// A delay up to this long is not late: it covers the retry of a commit, and a worker's next look at a register.
pub(super) const TOLERANCE: Duration = Duration::from_millis(2_500);

/// The entries with which a body begins a call.
const CALLS: &[&str] = &[
    "step_intended",
    "wait_started",
    "wait_started_until",
    "value_drawn",
    "detached",
    "state_shown",
    "request_answered",
];

/// The entries that tell the body nothing new, besides those.
const NEUTRAL: &[&str] = &["valued", "labelled", "traced", "step_queued", "attempt_started"];

#[derive(Debug)]
pub(crate) struct Commit {
    pub(crate) run: RunId,
    /// The kind and the call of each entry.
    pub(crate) entries: Vec<(&'static str, Option<CallNumber>)>,
    /// When the run's previous entry was written; `None` if the commit creates the run.
    pub(crate) previous: Option<Timestamp>,
    pub(crate) generation: Generation,
}

impl Commit {
    pub(super) fn has(&self, kind: &str) -> bool {
        self.entries.iter().any(|(known, _)| *known == kind)
    }

    pub(super) fn calls_of(&self, kind: &str) -> impl Iterator<Item = CallNumber> {
        self.entries.iter().filter(move |(known, _)| *known == kind).filter_map(|(_, call)| *call)
    }

    pub(super) fn makes_a_call(&self) -> bool {
        self.entries.iter().any(|(kind, _)| CALLS.contains(kind))
    }

    pub(super) fn creates_the_first_call(&self) -> bool {
        self.entries.iter().any(|(kind, call)| CALLS.contains(kind) && *call == Some(CallNumber(0)))
    }

    /// The steps that are sent because of this commit.
    pub(super) fn sends<'a>(&'a self, run: &'a Run) -> impl Iterator<Item = (CallNumber, &'a StepState)> {
        let calls = self.calls_of("step_intended").chain(self.calls_of("attempt_started"));
        calls
            .filter_map(|call| Some((call, run.step(call)?)))
            .filter(|(_, step)| step.running() == Some(Phase::Forward))
    }

    /// Whether the step is sent with no outcome before it in the commit: it has waited for something else.
    pub(super) fn was_ready_to_send(&self, call: CallNumber) -> bool {
        self.was_ready_for("step_intended", call) || self.was_ready_for("attempt_started", call)
    }

    /// Whether the commit has this entry with no outcome before it. The run has then been able to write it since its
    /// previous commit.
    pub(super) fn was_ready_for(&self, kind: &str, call: CallNumber) -> bool {
        let mut entries = self.entries.iter();
        let first = entries
            .find(|entry| **entry == (kind, Some(call)) || !CALLS.contains(&entry.0) && !NEUTRAL.contains(&entry.0));
        first.is_some_and(|first| *first == (kind, Some(call)))
    }
}
