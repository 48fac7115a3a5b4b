//! The run summary, which a store keeps next to the journal so that listings need not read journals.
//!
//! The summary is a pure function of the run, so it cannot disagree with the journal.

use crate::journal::{Cause, ChildState, End, Phase, Run, RunPhase, WaitKind};
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// The state of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// The run is executing forward.
    Running,
    /// The run waits for a signal, a time, a child or its parent, or it is paused.
    Waiting,
    /// The run is undoing its effects.
    Unwinding,
    /// The run waits for a review: a person must decide.
    Review,
    /// Ended: the run completed.
    Completed,
    /// Ended: the body returned an error, and all effects are undone.
    Refused,
    /// Ended: a cancel, the deadline or an operator's decision stopped the run, and all effects are undone.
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

    /// Returns the stored name.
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

    /// Parses a stored name.
    pub fn named(name: &str) -> Option<State> {
        State::ALL.into_iter().find(|state| state.name() == name)
    }

    /// Returns whether the run has ended. A terminal state never changes.
    pub fn is_terminal(self) -> bool {
        matches!(self, State::Completed | State::Refused | State::Cancelled | State::Abandoned)
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The data that a store keeps about a run in addition to its journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunSummary {
    /// The current state of the run.
    pub state: State,
    /// The name of the current step, if any.
    pub step: Option<String>,
    /// A description of what the run is doing or waiting for.
    pub why: Option<String>,
    /// The last error message or, for an unwound run, the cause of the unwind.
    pub error: Option<String>,
    /// Whether a cancel is refused, because an irreversible effect may exist or the run is a completed child.
    pub past_pivot: bool,
    /// The time at which the wait described in `why` ends by itself.
    pub until: Option<Timestamp>,
}

impl RunSummary {
    /// The start of `why` for a paused run. Stores filter by it, so it must not change.
    #[doc(hidden)]
    pub const PAUSED: &str = "is paused by ";

    /// Summarises a run.
    pub fn of(run: &Run) -> RunSummary {
        let cause = match &run.phase {
            RunPhase::Unwinding(cause) => Some(cause),
            _ => None,
        };
        let running = run.running().next().and_then(|(call, _)| Some((call, run.step(call)?)));
        // Stores find the failing runs by their `error`, so a healthy branch must not hide one that fails.
        let retried = run.first_retried().filter(|_| run.paused().is_none());
        let at_step = retried.map(|(call, step, _)| (call, step)).or(running);
        let last_open = || run.open_steps().rfind(|(call, _)| !run.waits_for_other_undos(*call));
        let at_step = at_step.or_else(last_open).or_else(|| run.open_undos().next());
        let mut summary = RunSummary {
            state: if cause.is_some() { State::Unwinding } else { State::Running },
            step: at_step.map(|(_, step)| step.step.clone()),
            why: None,
            error: retried.map(|(.., report)| report.message.clone()).or_else(|| cause.map(describe_cause)),
            past_pivot: run.past_pivot() || run.waits_for_parent().is_some(),
            until: None,
        };
        if let Some(end) = run.ended() {
            summary.end(run, end);
        } else if let Some(review) = run.open_review() {
            summary.state = State::Review;
            summary.step = review.call.and_then(|call| run.step(call)).map(|step| step.step.clone());
            let why = format!("{} must decide: {}: {}", review.owner, review.reason.name(), review.last.message);
            // An operator chooses the owner's name, which must not make the run count as paused.
            summary.why = Some(if why.starts_with(RunSummary::PAUSED) { format!("the owner {why}") } else { why });
            summary.error = Some(review.last.message.clone());
        } else if run.paused().is_some() {
            if cause.is_none() {
                summary.state = State::Waiting;
            }
            let pauses: Vec<String> = run.active_pauses().map(|pause| format!("{}: {}", pause.by, pause.why)).collect();
            summary.why = Some(crate::exchange::cut(&format!("{}{}", RunSummary::PAUSED, pauses.join("; and by "))));
        } else if let Some(parent) = run.waits_for_parent() {
            summary.state = State::Waiting;
            summary.why = Some(format!("is completed, and ends with its parent (run {})", parent.run));
        } else if let Some(child) = at_step.and_then(|(_, step)| step.child).or_else(|| recalled(run))
            && retried.is_none()
        {
            if cause.is_none() {
                summary.state = State::Waiting;
            }
            let goal = if cause.is_none() { "end" } else { "undo what it did" };
            summary.why = Some(format!("waits for its child (run {}) to {goal}", child.run));
        } else if let Some((step, until)) = awaited_request(run) {
            (summary.step, summary.until) = (Some(step.to_owned()), Some(until));
            summary.why =
                Some(format!("waits until {until}, because a dead worker's request for {step} may still arrive"));
        } else if let Some(claim) = at_step.and_then(|(call, _)| run.missing_claim(call)) {
            summary.why = Some(format!("waits for another call with the same `{}`", claim.name));
        } else if let Some((wait, step)) = at_step.and_then(|(call, step)| Some((run.breaker_wait(call)?, step))) {
            let action = match wait.hold.phase {
                Phase::Forward => "send",
                Phase::Check => "look up",
                Phase::Undo => "undo",
            };
            summary.why = Some(format!("waits to {action} {}: {}", step.step, wait.hold.report.message));
        } else if let Some((_, step)) = at_step {
            summary.describe_attempt(step);
        } else if let Some((_, wait)) = run.open_waits().next().filter(|_| cause.is_none()) {
            summary.state = State::Waiting;
            summary.until = wait.until;
            summary.why = Some(match &wait.kind {
                WaitKind::Signal { name, .. } => format!("waits for the signal {name}"),
                WaitKind::Sleep { .. } => "sleeps".to_owned(),
            });
            summary.name_other_waits(run);
        } else if run.delayed_until.is_some() && run.calls.is_empty() && cause.is_none() {
            (summary.state, summary.until) = (State::Waiting, run.delayed_until);
            summary.why = Some("starts later".to_owned());
        }
        // Only the body shows whether a fan-out has raised the limit, so a journal above it says nothing.
        let (used, limit) = (run.counted_length(), super::journal_limit(run, &super::BodyState::Unknown));
        if let Some(why) =
            summary.why.as_mut().filter(|_| (limit / 4..=limit).contains(&used) && summary.state == State::Waiting)
        {
            why.push_str(&format!("; its journal is {}% full", used * 100 / limit));
        }
        summary
    }

    /// Returns the summary of an abandoned run without reading its journal, which may be unreadable.
    pub fn abandoned(by: &str, left: usize, past_pivot: bool) -> RunSummary {
        let error = Some(format!("abandoned by {by}; effects left: {left}"));
        RunSummary { state: State::Abandoned, step: None, why: None, error, past_pivot, until: None }
    }

    fn end(&mut self, run: &Run, end: &End) {
        self.step = None;
        let cause = run.cause.as_deref().map(describe_cause);
        (self.state, self.error) = match end {
            End::Completed { .. } => (State::Completed, None),
            End::Refused { .. } => (State::Refused, cause),
            End::Cancelled => (State::Cancelled, cause),
            End::Abandoned { by, left } => (State::Abandoned, RunSummary::abandoned(by, left.len(), false).error),
        };
    }

    /// Appends the distinct signals and timers that other branches are waiting for.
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

    fn describe_attempt(&mut self, step: &crate::journal::StepState) {
        if step.is_queued() {
            self.why = Some(format!("waits at the limit of {}", step.step));
            return;
        }
        let (phase, activity) = match step.running() {
            Some(Phase::Forward) => (Phase::Forward, "is attempting"),
            Some(Phase::Check) => (Phase::Check, "is looking up"),
            Some(Phase::Undo) => (Phase::Undo, "is undoing"),
            None if step.neutralise || step.output().is_some() => (Phase::Undo, "will retry the undo of"),
            // After a check between two retries, the next attempt is the retry, which has the longer backoff.
            None if step.is_checked() && step.check.again >= step.forward.again => {
                (Phase::Check, "will retry the check of")
            }
            None => (Phase::Forward, "will retry"),
        };
        let attempts = step.attempts(phase);
        self.until = attempts.again;
        let last = attempts.last.as_deref().or(step.forward.last.as_deref());
        if let Some((report, _)) = last {
            self.error = Some(report.message.clone());
        }
        // Every commit builds this text, so allocate it once, and format only the numbers of retries.
        let mut why = String::with_capacity(activity.len() + step.step.len() + " (attempt 10)".len() + 1);
        why.extend([activity, " ", &step.step]);
        match attempts.started {
            0 if !attempts.running => {}
            number if !attempts.running => why.push_str(&format!(" (after attempt {number})")),
            0 | 1 => why.push_str(" (attempt 1)"),
            number => why.push_str(&format!(" (attempt {number})")),
        }
        if let Some((report, _)) = last {
            why.extend([": ", &report.message]);
        }
        self.why = Some(why);
    }
}

/// Returns the step whose check, undo or review waits for a dead worker's request, and the end of that wait.
fn awaited_request(run: &Run) -> Option<(&str, Timestamp)> {
    if !run.has_takeovers() || run.is_attempting() {
        return None;
    }
    let unwinding = run.unsettled_steps().next_back().filter(|_| matches!(run.phase, RunPhase::Unwinding(_)));
    let in_doubt = run.open_steps().filter(|(_, step)| step.doubt.is_some() && step.forward.again.is_none());
    unwinding.into_iter().chain(run.open_undos()).chain(in_doubt).find_map(|(call, step)| {
        Some((step.step.as_str(), run.request_may_arrive_until(call).filter(|until| *until > run.updated)?))
    })
}

/// Returns the child that an unwind is waiting for.
fn recalled(run: &Run) -> Option<ChildState> {
    run.recalled_children().max_by_key(|(call, step)| (step.completed(), *call))?.1.child
}

pub(super) fn describe_cause(cause: &Cause) -> String {
    match cause {
        Cause::Refused { message, .. } => message.clone(),
        Cause::Cancelled { by, reason } => format!("cancelled by {by}: {reason}"),
        Cause::DeadlineExceeded => "the saga's deadline passed".to_owned(),
        Cause::Decided { by } => format!("{by} decided to unwind"),
    }
}
