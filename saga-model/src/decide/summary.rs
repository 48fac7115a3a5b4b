//! The summary of a run: what a store keeps beside the journal so that lists and reviews need not read it.
//!
//! Decides the state and the words of "why is it not moving". A pure function of the run: summary and journal cannot disagree.

use crate::journal::{Cause, ChildState, End, Phase, Run, RunPhase, WaitKind};
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// The state of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// The run goes forward.
    Running,
    /// The run waits for a signal or for a time.
    Waiting,
    /// The run is undoing its effects.
    Unwinding,
    /// The run waits for a review: a person must decide.
    Review,
    /// Ended: the run completed.
    Completed,
    /// Ended: the body returned an error, and all effects are undone.
    Refused,
    /// Ended: somebody cancelled the run or its deadline passed, and all effects are undone.
    Cancelled,
    /// Ended: a person abandoned the run. Effects may be left.
    Abandoned,
}

impl State {
    /// All states.
    pub const ALL: [State; 8] = [
        State::Running,
        State::Waiting,
        State::Unwinding,
        State::Review,
        State::Completed,
        State::Refused,
        State::Cancelled,
        State::Abandoned,
    ];

    /// The name, as it stands in the store.
    pub fn name(self) -> &'static str {
        match self {
            State::Running => "running",
            State::Waiting => "waiting",
            State::Unwinding => "unwinding",
            State::Review => "review",
            State::Completed => "completed",
            State::Refused => "refused",
            State::Cancelled => "cancelled",
            State::Abandoned => "abandoned",
        }
    }

    /// The state with this name.
    pub fn named(name: &str) -> Option<State> {
        State::ALL.into_iter().find(|state| state.name() == name)
    }

    /// Whether the run has ended. It then never changes its state again.
    pub fn is_terminal(self) -> bool {
        matches!(self, State::Completed | State::Refused | State::Cancelled | State::Abandoned)
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// What a store keeps of a run besides its journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunSummary {
    /// The state.
    pub state: State,
    /// The step that it is at.
    pub step: Option<String>,
    /// Why it is not moving, in words.
    pub why: Option<String>,
    /// The last error, in words; of an unwound run, why it was unwound.
    pub error: Option<String>,
    /// Whether an irreversible effect is there or possible, or the run is a completed child: then a cancel is refused.
    pub past_pivot: bool,
    /// Until when the reason in `why` holds by itself.
    pub until: Option<Timestamp>,
}

impl RunSummary {
    /// The head of a run.
    pub fn of(run: &Run) -> RunSummary {
        let cause = match &run.phase {
            RunPhase::Unwinding(cause) => Some(cause),
            _ => None,
        };
        let running = run.running().next().and_then(|(call, _)| Some((call, run.step(call)?)));
        let at_step = running.or_else(|| run.open_steps().next_back()).or_else(|| run.open_undos().next());
        let mut head = RunSummary {
            state: if cause.is_some() { State::Unwinding } else { State::Running },
            step: at_step.map(|(_, step)| step.step.clone()),
            why: None,
            error: cause.map(describe_cause),
            past_pivot: run.past_pivot() || run.waits_for_parent().is_some(),
            until: None,
        };
        if let Some(end) = run.ended() {
            head.end(run, end);
        } else if let Some(review) = run.open_review() {
            head.state = State::Review;
            head.step = review.call.and_then(|call| run.step(call)).map(|step| step.step.clone());
            head.why = Some(format!("{} must decide: {}: {}", review.owner, review.reason.name(), review.last.message));
            head.error = Some(review.last.message.clone());
        } else if run.paused().is_some() {
            if cause.is_none() {
                head.state = State::Waiting;
            }
            let pauses: Vec<String> = run.active_pauses().map(|pause| format!("{}: {}", pause.by, pause.why)).collect();
            head.why = Some(crate::exchange::cut(&format!("is paused by {}", pauses.join("; and by "))));
        } else if let Some(parent) = run.waits_for_parent() {
            head.state = State::Waiting;
            head.why = Some(format!("is completed, and ends with its parent (run {})", parent.run));
        } else if let Some(child) = at_step.and_then(|(_, step)| step.child).or_else(|| recalled(run)) {
            if cause.is_none() {
                head.state = State::Waiting;
            }
            let what = if cause.is_none() { "end" } else { "undo what it did" };
            head.why = Some(format!("waits for its child (run {}) to {what}", child.run));
        } else if let Some((_, step)) = at_step {
            head.attempting(step);
        } else if let Some((_, wait)) = run.open_waits().next().filter(|_| cause.is_none()) {
            head.state = State::Waiting;
            head.until = wait.until;
            head.why = Some(match &wait.kind {
                WaitKind::Signal { name, .. } => format!("waits for the signal {name}"),
                WaitKind::Sleep { .. } => "sleeps".to_owned(),
            });
            head.name_other_waits(run);
        } else if run.delayed_until.is_some() && run.calls.is_empty() && cause.is_none() {
            (head.state, head.until) = (State::Waiting, run.delayed_until);
            head.why = Some("starts later".to_owned());
        }
        if let Some(why) =
            head.why.as_mut().filter(|_| run.length >= super::JOURNAL_NOTICE && head.state == State::Waiting)
        {
            why.push_str(&format!("; its journal is {}% full", run.length * 100 / super::JOURNAL_LIMIT));
        }
        head
    }

    /// The head of a run that somebody gave up. Also of one whose journal cannot be read.
    pub fn abandoned(by: &str, left: usize, past_pivot: bool) -> RunSummary {
        let error = Some(format!("abandoned by {by}; effects left: {left}"));
        RunSummary { state: State::Abandoned, step: None, why: None, error, past_pivot, until: None }
    }

    fn end(&mut self, run: &Run, end: &End) {
        self.step = None;
        let words = run.cause.as_deref().map(describe_cause);
        (self.state, self.error) = match end {
            End::Completed { .. } => (State::Completed, None),
            End::Refused { .. } => (State::Refused, words),
            End::Cancelled => (State::Cancelled, words),
            End::Abandoned { by, left } => (State::Abandoned, RunSummary::abandoned(by, left.len(), false).error),
        };
    }

    /// Where branches wait side by side, adds what the others wait for, each thing once.
    fn name_other_waits(&mut self, run: &Run) {
        let mut signals = run.open_waits().map(|(_, wait)| match &wait.kind {
            WaitKind::Signal { name, .. } => Some(name.as_str()),
            WaitKind::Sleep { .. } => None,
        });
        let first = signals.next();
        let others: BTreeSet<Option<&str>> = signals.filter(|other| Some(*other) != first).collect();
        if let Some(why) = self.why.as_mut().filter(|_| !others.is_empty()) {
            let others: Vec<&str> = others.into_iter().map(|other| other.unwrap_or("a time")).collect();
            why.push_str(&format!("; other branches wait for {}", others.join(", ")));
        }
    }

    fn attempting(&mut self, step: &crate::journal::StepState) {
        if step.is_queued() {
            self.why = Some(format!("waits at the limit of {}", step.step));
            return;
        }
        let (phase, doing) = match step.running() {
            Some(Phase::Forward) => (Phase::Forward, "is attempting"),
            Some(Phase::Check) => (Phase::Check, "is looking up"),
            Some(Phase::Undo) => (Phase::Undo, "is undoing"),
            None if step.neutralise || step.output().is_some() => (Phase::Undo, "will undo again"),
            None if step.doubt.is_some() && step.check.started > 0 => (Phase::Check, "will look up again"),
            None => (Phase::Forward, "will attempt again"),
        };
        let attempts = step.attempts(phase);
        self.until = attempts.again;
        let last = attempts.last.as_deref().or(step.forward.last.as_deref());
        if let Some((report, _)) = last {
            self.error = Some(report.message.clone());
        }
        // Each commit has this text: it is allocated once, at its size.
        let number = attempts.started.max(1).to_string();
        let (colon, message) = last.map_or(("", ""), |(report, _)| (": ", &report.message));
        self.why = Some([doing, " ", &step.step, " (attempt ", &number, ")", colon, message].concat());
    }
}

/// The child that an unwind waits for.
fn recalled(run: &Run) -> Option<ChildState> {
    run.unsettled_steps().rev().filter_map(|(_, step)| step.child).find(|child| child.recalled && !child.gone)
}

pub(super) fn describe_cause(cause: &Cause) -> String {
    match cause {
        Cause::Refused { message, .. } => message.clone(),
        Cause::Cancelled { by, reason } => format!("cancelled by {by}: {reason}"),
        Cause::DeadlineExceeded => "the saga's deadline passed".to_owned(),
        Cause::Decided { by } => format!("{by} decided to unwind"),
    }
}
