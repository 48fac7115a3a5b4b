//! The run summary, which a store keeps next to the journal so that listings need not read journals.
//!
//! The summary is a pure function of the run, so it cannot disagree with the journal. A run can wait for several things
//! at once. Its summary names the first that applies, in the order of `RunSummary::describe`.

use crate::exchange::cut;
use crate::journal::{Cause, ChildState, End, Phase, Review, Run, RunPhase, StepState, WaitKind, WaitState};
use crate::run::{CallNumber, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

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
        let mut summary = RunSummary {
            state: State::Running,
            step: None,
            why: None,
            error: None,
            past_pivot: run.past_pivot() || run.waits_for_parent().is_some(),
            until: None,
        };
        // One branch keeps failing while another is attempting its step. Stores find the failing runs by their `error`,
        // so the summary is about the branch that fails.
        let retried = if run.paused().is_some() { None } else { run.first_retried() };
        let current = match retried {
            Some((call, step, report)) => {
                summary.error = Some(report.message.clone());
                Some((call, step))
            }
            None => current_step(run),
        };
        summary.step = current.map(|(_, step)| step.step.clone());
        if let RunPhase::Unwinding(cause) = &run.phase {
            summary.state = State::Unwinding;
            summary.error.get_or_insert_with(|| describe_cause(cause));
        }
        summary.describe(run, current, retried.is_some());
        summary.mention_journal_size(run);
        summary
    }

    /// Returns the summary of an abandoned run without reading its journal, which may be unreadable.
    pub fn abandoned(by: &str, left: usize, past_pivot: bool) -> RunSummary {
        let error = Some(format!("abandoned by {by}; effects left: {left}"));
        RunSummary { state: State::Abandoned, step: None, why: None, error, past_pivot, until: None }
    }

    /// Says what the run is doing or waiting for. The first case that applies wins.
    fn describe(&mut self, run: &Run, current: Option<(CallNumber, &StepState)>, is_retrying: bool) {
        let is_unwinding = self.state == State::Unwinding;
        if let Some(end) = run.ended() {
            self.describe_end(run, end);
        } else if let Some(review) = run.open_review() {
            self.describe_review(run, review);
        } else if run.paused().is_some() {
            self.describe_pauses(run);
        } else if let Some(parent) = run.waits_for_parent() {
            self.state = State::Waiting;
            self.why = Some(format!("is completed, and ends with its parent (run {})", parent.run));
        } else if !is_retrying && let Some(child) = awaited_child(run, current) {
            self.describe_child(child);
        } else if let Some((step, until)) = awaited_request(run) {
            self.step = Some(step.to_owned());
            self.until = Some(until);
            self.why =
                Some(format!("waits until {until}, because a dead worker's request for {step} may still arrive"));
        } else if let Some((call, step)) = current {
            self.describe_step(run, call, step);
        } else if !is_unwinding && let Some((_, wait)) = run.open_waits().next() {
            self.describe_waits(run, wait);
        } else if !is_unwinding && run.delayed_until.is_some() && run.calls.is_empty() {
            self.state = State::Waiting;
            self.until = run.delayed_until;
            self.why = Some("starts later".to_owned());
        }
    }

    fn describe_end(&mut self, run: &Run, end: &End) {
        self.step = None;
        self.state = match end {
            End::Completed { .. } => State::Completed,
            End::Refused { .. } => State::Refused,
            End::Cancelled => State::Cancelled,
            End::Abandoned { .. } => State::Abandoned,
        };
        self.error = match end {
            End::Completed { .. } => None,
            End::Refused { .. } | End::Cancelled => run.cause.as_deref().map(describe_cause),
            End::Abandoned { by, left } => RunSummary::abandoned(by, left.len(), false).error,
        };
    }

    fn describe_review(&mut self, run: &Run, review: &Review) {
        self.state = State::Review;
        self.step = review.call.and_then(|call| run.step(call)).map(|step| step.step.clone());
        let why = format!("{} must decide: {}: {}", review.owner, review.reason.name(), review.last.message);
        // An operator escalates to an owner named "is paused by Bob". That must not make the run count as paused.
        self.why = Some(if why.starts_with(RunSummary::PAUSED) { format!("the owner {why}") } else { why });
        self.error = Some(review.last.message.clone());
    }

    fn describe_pauses(&mut self, run: &Run) {
        if self.state != State::Unwinding {
            self.state = State::Waiting;
        }
        let pauses: Vec<String> = run.active_pauses().map(|pause| format!("{}: {}", pause.by, pause.why)).collect();
        self.why = Some(cut(&format!("{}{}", RunSummary::PAUSED, pauses.join("; and by "))));
    }

    fn describe_child(&mut self, child: ChildState) {
        if self.state == State::Unwinding {
            self.why = Some(format!("waits for its child (run {}) to undo what it did", child.run));
        } else {
            self.state = State::Waiting;
            self.why = Some(format!("waits for its child (run {}) to end", child.run));
        }
    }

    fn describe_step(&mut self, run: &Run, call: CallNumber, step: &StepState) {
        if let Some(claim) = run.missing_claim(call) {
            self.why = Some(format!("waits for another call with the same `{}`", claim.name));
        } else if let Some(wait) = run.breaker_wait(call) {
            let action = match wait.hold.phase {
                Phase::Forward => "send",
                Phase::Check => "look up",
                Phase::Undo => "undo",
            };
            self.why = Some(format!("waits to {action} {}: {}", step.step, wait.hold.report.message));
        } else if step.is_queued() {
            self.why = Some(format!("waits at the limit of {}", step.step));
        } else {
            self.describe_attempt(step);
        }
    }

    /// Describes the attempt in flight, or else the next one.
    fn describe_attempt(&mut self, step: &StepState) {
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
        // Every commit builds this text, so allocate it once, and format only the numbers of retries.
        let mut why = String::with_capacity(activity.len() + step.step.len() + " (attempt 10)".len() + 1);
        why.extend([activity, " ", &step.step]);
        let number = attempts.started;
        if attempts.running && number <= 1 {
            why.push_str(" (attempt 1)");
        } else if attempts.running {
            why.push_str(&format!(" (attempt {number})"));
        } else if number > 0 {
            why.push_str(&format!(" (after attempt {number})"));
        }
        if let Some((report, _)) = attempts.last.as_deref().or(step.forward.last.as_deref()) {
            self.error = Some(report.message.clone());
            why.extend([": ", &report.message]);
        }
        self.why = Some(why);
    }

    /// Describes the first open wait, and names the distinct signals and timers that other branches are waiting for.
    fn describe_waits(&mut self, run: &Run, first: &WaitState) {
        self.state = State::Waiting;
        self.until = first.until;
        let mut why = match signal_of(first) {
            Some(name) => format!("waits for the signal {name}"),
            None => "sleeps".to_owned(),
        };
        let signals = run.open_waits().map(|(_, wait)| signal_of(wait));
        let others: BTreeSet<Option<&str>> = signals.skip(1).filter(|other| *other != signal_of(first)).collect();
        if !others.is_empty() {
            let others: Vec<&str> = others.into_iter().map(|other| other.unwrap_or("a time")).collect();
            why.push_str(&format!("; other branches wait for {}", others.join(", ")));
        }
        self.why = Some(why);
    }

    /// Says how full the journal of a waiting run is, from 25% of its limit.
    fn mention_journal_size(&mut self, run: &Run) {
        if self.state != State::Waiting {
            return;
        }
        let used = run.counted_length();
        let limit = crate::decide::journal_limit(run, &crate::decide::BodyState::Unknown);
        // A fan-out raises the limit, but only the body shows that. A journal above this limit therefore says nothing.
        if (limit / 4..=limit).contains(&used)
            && let Some(why) = &mut self.why
        {
            why.push_str(&format!("; its journal is {}% full", used * 100 / limit));
        }
    }
}

/// Returns the step with an attempt in flight, or else the last open step, or else the step whose undo is next.
fn current_step(run: &Run) -> Option<(CallNumber, &StepState)> {
    if let Some((call, _)) = run.running().next()
        && let Some(step) = run.step(call)
    {
        return Some((call, step));
    }
    let last_open = run.open_steps().rfind(|(call, _)| !run.waits_for_other_undos(*call));
    last_open.or_else(|| run.open_undos().next())
}

/// Returns the child that the current step has started, or else the recalled child that an unwind is waiting for.
fn awaited_child(run: &Run, current: Option<(CallNumber, &StepState)>) -> Option<ChildState> {
    if let Some((_, step)) = current
        && step.child.is_some()
    {
        return step.child;
    }
    let (_, last_recalled) = run.recalled_children().max_by_key(|(call, step)| (step.completed(), *call))?;
    last_recalled.child
}

/// Returns the step whose check, undo or review waits for a dead worker's request, and the end of that wait.
fn awaited_request(run: &Run) -> Option<(&str, Timestamp)> {
    if !run.has_takeovers() || run.is_attempting() {
        return None;
    }
    let is_unwinding = matches!(run.phase, RunPhase::Unwinding(_));
    let next_to_unwind = if is_unwinding { run.unsettled_steps().next_back() } else { None };
    let in_doubt = run.open_steps().filter(|(_, step)| step.doubt.is_some() && step.forward.again.is_none());
    for (call, step) in next_to_unwind.into_iter().chain(run.open_undos()).chain(in_doubt) {
        if let Some(until) = run.request_may_arrive_until(call)
            && until > run.updated
        {
            return Some((&step.step, until));
        }
    }
    None
}

/// Returns the name of the awaited signal, or `None` for a sleep.
fn signal_of(wait: &WaitState) -> Option<&str> {
    match &wait.kind {
        WaitKind::Signal { name, .. } => Some(name),
        WaitKind::Sleep { .. } => None,
    }
}

pub(super) fn describe_cause(cause: &Cause) -> String {
    match cause {
        Cause::Refused { message, .. } => message.clone(),
        Cause::Cancelled { by, reason } => format!("cancelled by {by}: {reason}"),
        Cause::DeadlineExceeded => "the saga's deadline passed".to_owned(),
        Cause::Decided { by } => format!("{by} decided to unwind"),
    }
}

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
