//! The timeline of a run: a row for each step, wait, child, review and pause, with the periods that it took.
//!
//! A first pass over the journal opens and closes the periods of everything but attempts. A second one adds each step's
//! attempts and backoffs, and its outcome if no attempt has supplied that.

use super::history::{AttemptView, attempts};
use super::names::call_name;
use saga_engine::encoding::Encoding;
use saga_engine::storage::codec;
use saga_model::journal::{
    ChildReport, Decision, Entry, PauseCause, Phase, Reason, RecoveryEvent, ReviewKind, Run, WaitKind,
};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::StoredEntry;
use std::collections::{BTreeMap, BTreeSet};

/// A row of a timeline.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Row {
    /// The name of the step or child, or a description of the wait or event.
    pub label: String,
    /// The periods, oldest first.
    pub periods: Vec<Period>,
    /// The child run, if the row is about one and the reader may see it.
    pub child: Option<RunId>,
    /// The run and the number of the review, if the row is about one.
    pub review: Option<(RunId, u32)>,
    /// The number of ancestors between the row's run and the run of the timeline.
    pub depth: usize,
}

/// A period in a [`Row`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Period {
    /// The activity in this period.
    pub activity: Activity,
    /// The start.
    pub from: Timestamp,
    /// The end; `None` if the period is still open.
    pub to: Option<Timestamp>,
    /// The outcome, or the state of an open period.
    pub text: String,
}

/// The activity in a [`Period`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Activity {
    /// An attempt or a check that succeeded or is in progress.
    Attempt,
    /// An attempt that failed, or whose outcome is unknown.
    Failure,
    /// The delay before the next attempt.
    Backoff,
    /// An undo, or the event that causes one.
    Undo,
    /// A sleep, a wait for a signal, a delayed start or a wait for a permit.
    Wait,
    /// A child run.
    Child,
    /// A wait for a person's decision.
    Review,
    /// A pause.
    Pause,
}

impl Row {
    /// Returns whether a period of the row is still open.
    pub fn is_open(&self) -> bool {
        self.periods.iter().any(|period| period.to.is_none())
    }

    fn open(&mut self, activity: Activity, from: Timestamp, text: &str) {
        self.periods.push(Period { activity, from, to: None, text: text.to_owned() });
    }

    fn close(&mut self, at: Timestamp, text: &str) {
        for period in self.periods.iter_mut().filter(|period| period.to.is_none()) {
            period.to = Some(at);
            text.clone_into(&mut period.text);
        }
    }
}

/// Returns the rows of one run, without those of its children.
pub(super) fn rows(run: &Run, entries: &[StoredEntry], encoding: &Encoding, now: Timestamp) -> Vec<Row> {
    let mut rows = Rows::default();
    for stored in entries {
        rows.close_pauses_ended_by(stored);
        if let Ok(entry) = codec::decode(stored, encoding) {
            rows.read(run, stored, entry);
        }
    }
    // No entry records the end of a delayed start.
    if let Some(until) = run.delayed_until
        && until <= now
    {
        rows.close(Subject::Delay, until.max(run.started), "elapsed");
    }
    for (call, attempts) in attempts(entries, encoding) {
        rows.add_attempts(call, &attempts);
    }
    rows.add_outcomes_without_attempts();
    if run.ended().is_some() {
        for row in &mut rows.rows {
            row.close(run.updated, "stopped");
        }
    }
    rows.rows
}

/// Identifies a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Step(CallNumber),
    Wait(CallNumber),
    Review(u32),
    /// A pause, by the sequence numbers of its entries. The end comes first, so that a range finds the pauses by it.
    Pause {
        ended: Option<u64>,
        started: u64,
    },
    Delay,
    Event(u64),
}

/// The latest outcome of a step, which a person or a report may have supplied instead of an attempt.
#[derive(Clone, Copy)]
struct Settled {
    outcome: Outcome,
    at: Timestamp,
}

#[derive(Clone, Copy)]
enum Outcome {
    Applied,
    NotApplied,
    Skipped,
    Undone,
}

impl Outcome {
    fn text(self) -> &'static str {
        match self {
            Outcome::Applied => "applied",
            Outcome::NotApplied => "not applied",
            Outcome::Skipped => "skipped",
            Outcome::Undone => "undone",
        }
    }

    fn activity(self) -> Activity {
        match self {
            Outcome::Applied => Activity::Attempt,
            Outcome::NotApplied | Outcome::Skipped => Activity::Failure,
            Outcome::Undone => Activity::Undo,
        }
    }
}

impl Settled {
    /// Returns a period without a length.
    fn period(self, activity: Activity) -> Period {
        Period { activity, from: self.at, to: Some(self.at), text: self.outcome.text().to_owned() }
    }
}

#[derive(Default)]
struct Rows {
    rows: Vec<Row>,
    index: BTreeMap<Subject, usize>,
    attempted: BTreeSet<CallNumber>,
    /// The outcomes of steps that are not in their rows yet.
    settled: BTreeMap<CallNumber, Settled>,
    /// The open blocking review, with its call.
    review: Option<(u32, Option<CallNumber>)>,
    /// The call and the opening time of each blocking review.
    reviewed: Vec<(Option<CallNumber>, Timestamp)>,
}

impl Rows {
    fn add(&mut self, subject: Subject, label: String) -> &mut Row {
        let index = self.rows.len();
        self.index.insert(subject, index);
        self.rows.push(Row { label, ..Row::default() });
        &mut self.rows[index]
    }

    fn get(&mut self, subject: Subject) -> Option<&mut Row> {
        self.rows.get_mut(*self.index.get(&subject)?)
    }

    fn close(&mut self, subject: Subject, at: Timestamp, text: &str) {
        if let Some(row) = self.get(subject) {
            row.close(at, text);
        }
    }

    fn open(&mut self, subject: Subject, activity: Activity, at: Timestamp, text: &str) {
        if let Some(row) = self.get(subject) {
            row.open(activity, at, text);
        }
    }

    fn close_pauses_ended_by(&mut self, stored: &StoredEntry) {
        let ended = Some(stored.sequence);
        let pauses = Subject::Pause { ended, started: 0 }..=Subject::Pause { ended, started: u64::MAX };
        for (_, row) in self.index.range(pauses) {
            self.rows[*row].close(stored.at, "ended");
        }
    }

    fn close_waits(&mut self, at: Timestamp, is_affected: impl Fn(CallNumber) -> bool) {
        for (subject, row) in &self.index {
            if matches!(subject, Subject::Wait(call) if is_affected(*call)) {
                self.rows[*row].close(at, "stopped");
            }
        }
    }

    fn close_review(&mut self, at: Timestamp) {
        if let Some((review, _)) = self.review.take() {
            self.close(Subject::Review(review), at, "settled");
        }
    }

    fn event(&mut self, stored: &StoredEntry, label: String, text: &str) {
        let row = self.add(Subject::Event(stored.sequence), label);
        row.open(Activity::Undo, stored.at, text);
        row.close(stored.at, text);
    }

    fn wait(&mut self, call: CallNumber, signal: Option<&str>, at: Timestamp) {
        let label = signal.map_or_else(|| "sleep".to_owned(), |name| format!("wait for {name}"));
        self.add(Subject::Wait(call), label).open(Activity::Wait, at, "waiting");
    }

    fn pause(&mut self, run: &Run, stored: &StoredEntry, cause: PauseCause, by: &str) {
        if let Some(pause) = run.pauses().iter().find(|pause| pause.cause == cause) {
            let subject = Subject::Pause { ended: pause.ended, started: stored.sequence };
            let row = self.add(subject, format!("paused by {by}"));
            row.open(Activity::Pause, stored.at, "paused");
        }
    }

    /// Records the outcome of a step, and closes a review about it. The row of a child shows its reports instead.
    fn settle(&mut self, call: CallNumber, at: Timestamp, outcome: Outcome) {
        if self.review.is_some_and(|(_, about)| about == Some(call)) {
            self.close_review(at);
        }
        if self.get(Subject::Step(call)).is_some_and(|row| row.child.is_none()) {
            self.settled.insert(call, Settled { outcome, at });
        }
    }

    fn child_reported(&mut self, call: CallNumber, at: Timestamp, report: &ChildReport) {
        let Some(row) = self.get(Subject::Step(call)) else { return };
        let is_recalled = row.periods.last().is_some_and(|last| last.activity == Activity::Undo);
        let text = match report {
            // The child has completed before the recall reached it. It still has to undo its effects.
            ChildReport::Completed { .. } if is_recalled => return,
            ChildReport::Completed { .. } => "completed",
            ChildReport::Refused { .. } => "refused",
            ChildReport::Cancelled { .. } => "undone",
            ChildReport::Abandoned { .. } => "abandoned",
        };
        row.close(at, text);
    }

    fn read(&mut self, run: &Run, stored: &StoredEntry, entry: Entry) {
        let at = stored.at;
        let step_name = |call: CallNumber| run.step(call).map_or("a step", |step| &step.step);
        match entry {
            Entry::StartDelayed { .. } => {
                self.add(Subject::Delay, "delayed start".to_owned()).open(Activity::Wait, at, "waiting");
            }
            Entry::StepIntended { call, step, child, .. } => {
                let row = self.add(Subject::Step(call), if child.is_some() { call_name(&step, call) } else { step });
                row.child = child;
                if child.is_some() {
                    row.open(Activity::Child, at, "running");
                }
            }
            Entry::StepQueued { call } => {
                let text = if run.claim(call).is_some() { "waits for its claim" } else { "waits for a permit" };
                self.open(Subject::Step(call), Activity::Wait, at, text);
            }
            // A row has one wait, before its first attempt. A later wait shows as the gap after a backoff.
            Entry::BreakerAwaited(hold) if !self.attempted.contains(&hold.call) => {
                let queued = self.get(Subject::Step(hold.call)).and_then(|row| row.periods.first_mut());
                if let Some(wait) = queued.filter(|period| period.activity == Activity::Wait) {
                    "waits at its circuit breaker".clone_into(&mut wait.text);
                }
            }
            Entry::DuplicateFound { call, .. } => self.close(Subject::Step(call), at, "already done"),
            Entry::AttemptStarted { call, .. } => {
                self.attempted.insert(call);
            }
            Entry::StepDone { call, .. } => self.settle(call, at, Outcome::Applied),
            Entry::StepFailed { call, .. } => {
                // A step that was never sent has no attempt that would end its wait.
                if run.step(call).is_some_and(|step| step.forward.started == 0) {
                    self.close(Subject::Step(call), at, Outcome::NotApplied.text());
                }
                self.settle(call, at, Outcome::NotApplied);
            }
            Entry::StepSkipped(call) => self.settle(call, at, Outcome::Skipped),
            Entry::Undone { call, .. } => self.settle(call, at, Outcome::Undone),
            Entry::ChildRecalled { call } => {
                self.close(Subject::Step(call), at, "recalled");
                self.open(Subject::Step(call), Activity::Undo, at, "undoing");
            }
            Entry::ChildReported { call, report, .. } => self.child_reported(call, at, &report),
            Entry::WaitStarted { call, wait: WaitKind::Signal { name, .. } } => self.wait(call, Some(&name), at),
            Entry::WaitStarted { call, wait: WaitKind::Sleep { .. } } => self.wait(call, None, at),
            Entry::WaitStartedUntil { call, signal, .. } => self.wait(call, signal.as_deref(), at),
            Entry::SignalReceived { call, .. } => self.close(Subject::Wait(call), at, "received"),
            Entry::WaitElapsed { call } => self.close(Subject::Wait(call), at, "elapsed"),
            Entry::BranchesLost { lost, .. } => self.close_waits(at, |call| lost.contains(&call)),
            Entry::UnwindStarted { .. } => {
                self.close_waits(at, |_| true);
                // The delay has ended with the unwind at the latest, and not before the run started.
                let delay_end = run.delayed_until.map_or(at, |until| until.clamp(run.started.min(at), at));
                self.close(Subject::Delay, delay_end, "ended");
            }
            Entry::Recovery(RecoveryEvent::Started(_)) => {
                let row = self.add(Subject::Event(stored.sequence), "may have lost progress".to_owned());
                row.open(Activity::Wait, at, "");
                row.close(at, "");
            }
            Entry::CancelTaken { by, .. } => self.event(stored, format!("cancelled by {by}"), ""),
            Entry::WentBack { to, by, .. } => {
                self.close_waits(at, |call| call >= to);
                self.event(stored, format!("went back to {}", step_name(to)), &format!("by {by}"));
            }
            // The row of the wait already shows a request for an answer.
            Entry::ReviewOpened { reason: Reason::AnswerWanted, .. } => {}
            Entry::ReviewOpened { review, call, owner, .. } => {
                if !ReviewKind::of(review).is_non_blocking() {
                    self.close_review(at);
                    self.review = Some((review, call));
                    self.reviewed.push((call, at));
                }
                let label = format!("review of {}", call.map_or("the run", step_name));
                let row = self.add(Subject::Review(review), label);
                row.review = Some((run.id, review));
                row.open(Activity::Review, at, &format!("waits for {owner}"));
            }
            Entry::ReviewSettled { review, decision: Decision::Escalate { owner }, .. } => {
                if let Some(row) = self.get(Subject::Review(review))
                    && let Some(period) = row.periods.last_mut()
                {
                    period.text = format!("waits for {owner}");
                }
            }
            Entry::ReviewSettled { review, by, .. } => {
                self.close(Subject::Review(review), at, &format!("decided by {by}"))
            }
            Entry::Paused { item, by, .. } => self.pause(run, stored, PauseCause::Operator { run: run.id, item }, &by),
            Entry::PausedWithFamily { cause, by, .. } => self.pause(run, stored, cause, &by),
            _ => {}
        }
    }

    /// Ends a step's wait for its first attempt, and adds a period for each attempt and each backoff.
    fn add_attempts(&mut self, call: CallNumber, attempts: &[AttemptView]) {
        let reviews = Vec::from_iter(self.reviewed.iter().filter(|(about, _)| *about == Some(call)).map(|(_, at)| *at));
        let settled = self.settled.remove(&call);
        let Some(row) = self.get(Subject::Step(call)) else { return };
        if let Some(wait) = row.periods.iter().find(|period| period.to.is_none()) {
            let past_tense = wait.text.replacen("waits", "waited", 1);
            row.close(attempts[0].began, &past_tense);
        }
        for (index, attempt) in attempts.iter().enumerate() {
            let next = attempts.get(index + 1).map(|next| next.began);
            row.periods.push(attempt_period(attempt, next));
            row.periods.extend(backoff_period(attempt, next, &reviews, settled));
        }
        // A later outcome gets a period of its own. For example, an operator marks a step as applied an hour after
        // its last attempt has timed out.
        if let Some(settled) = settled
            && let Some(last) = attempts.last()
            && last.ended.is_some_and(|end| end < settled.at)
        {
            row.periods.push(settled.period(settled.outcome.activity()));
        }
    }

    /// Adds the outcomes of the steps that were never sent, such as one that was cancelled at its limit.
    fn add_outcomes_without_attempts(&mut self) {
        for (call, settled) in std::mem::take(&mut self.settled) {
            if let Some(row) = self.get(Subject::Step(call)) {
                row.periods.push(settled.period(Activity::Attempt));
            }
        }
    }
}

/// `next` is the start of the step's next attempt, if it has one.
fn attempt_period(attempt: &AttemptView, next: Option<Timestamp>) -> Period {
    let activity = match attempt.phase {
        _ if attempt.has_failed() => Activity::Failure,
        Phase::Forward | Phase::Check => Activity::Attempt,
        Phase::Undo => Activity::Undo,
    };
    let is_routine = attempt.attempt == 1 && !attempt.has_failed() && attempt.phase != Phase::Check;
    let text = if is_routine { attempt.outcome.clone() } else { format!("{}: {}", name(attempt), attempt.outcome) };
    Period { activity, from: attempt.began, to: attempt.ended.or(next), text }
}

/// Returns the backoff after an attempt, if it had one. `reviews` has the times at which the step went to review.
fn backoff_period(
    attempt: &AttemptView,
    next: Option<Timestamp>,
    reviews: &[Timestamp],
    settled: Option<Settled>,
) -> Option<Period> {
    let from = attempt.ended?;
    let due = attempt.again?;
    // A review replaces the next attempt, so the step is not waiting for one.
    let is_reviewed = reviews.iter().any(|at| *at >= from && next.is_none_or(|next| *at <= next));
    if is_reviewed {
        return None;
    }
    // A report can settle the step during its last backoff. Otherwise that backoff is still open.
    let settled_meanwhile = settled.map(|settled| settled.at).filter(|at| *at >= from);
    let to = next.or(settled_meanwhile).map(|end| end.min(due).max(from));
    Some(Period { activity: Activity::Backoff, from, to, text: format!("backoff after {}", name(attempt)) })
}

/// Returns a name such as `attempt 2` or `undo 1`.
fn name(attempt: &AttemptView) -> String {
    let phase = match attempt.phase {
        Phase::Forward => "attempt",
        Phase::Check => "check",
        Phase::Undo => "undo",
    };
    format!("{phase} {}", attempt.attempt)
}
