//! The timeline of a run: a row for each step, wait, child, review and pause, with the periods that it took.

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
            (period.to, period.text) = (Some(at), text.to_owned());
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Step(CallNumber),
    Wait(CallNumber),
    Review(u32),
    /// A pause, by the sequence number of the entry that ends it.
    Pause(Option<u64>, u64),
    Delay,
    Event(u64),
}

#[derive(Default)]
struct Rows {
    attempted: BTreeSet<CallNumber>,
    /// The calls whose first attempt has waited at a circuit breaker.
    held: BTreeSet<CallNumber>,
    rows: Vec<Row>,
    index: BTreeMap<Subject, usize>,
    /// The open blocking review, with its call.
    review: Option<(u32, Option<CallNumber>)>,
    /// The call and the opening time of each blocking review.
    reviewed: Vec<(Option<CallNumber>, Timestamp)>,
}

/// Returns the rows of one run, without those of its children.
pub(super) fn rows(run: &Run, entries: &[StoredEntry], encoding: &Encoding, now: Timestamp) -> Vec<Row> {
    let mut rows = Rows::default();
    for stored in entries {
        let ending = Subject::Pause(Some(stored.sequence), 0)..=Subject::Pause(Some(stored.sequence), u64::MAX);
        rows.index.range(ending).for_each(|(_, row)| rows.rows[*row].close(stored.at, "ended"));
        if let Ok(entry) = codec::decode(stored, encoding) {
            rows.read(run, stored, entry);
        }
    }
    if let Some(until) = run.delayed_until.filter(|until| *until <= now) {
        rows.close(Subject::Delay, until.max(run.started), "elapsed");
    }
    for (call, attempts) in attempts(entries, encoding) {
        let reviews = Vec::from_iter(rows.reviewed.iter().filter(|(about, _)| *about == Some(call)).map(|(_, at)| *at));
        let was_held = rows.held.contains(&call);
        let Some(row) = rows.get(Subject::Step(call)) else { continue };
        // The entry that settles a step during its backoff has left a period without a length.
        let settled = row.periods.pop_if(|period| period.activity == Activity::Attempt);
        row.close(attempts[0].began, if was_held { "waited at its circuit breaker" } else { "waited for a permit" });
        add_attempts(row, &attempts, &reviews, settled);
    }
    if run.ended().is_some() {
        rows.rows.iter_mut().for_each(|row| row.close(run.updated, "stopped"));
    }
    rows.rows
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
        self.get(subject).into_iter().for_each(|row| row.close(at, text));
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
            let row = self.add(Subject::Pause(pause.ended, stored.sequence), format!("paused by {by}"));
            row.open(Activity::Pause, stored.at, "paused");
        }
    }

    /// Records the outcome of a step, which a person or a report may have supplied instead of an attempt.
    fn settle(&mut self, call: CallNumber, at: Timestamp, text: &str) {
        if self.review.is_some_and(|(_, about)| about == Some(call)) {
            self.close_review(at);
        }
        if let Some(row) = self.get(Subject::Step(call)).filter(|row| row.child.is_none()) {
            row.periods.pop_if(|period| period.activity == Activity::Attempt);
            row.periods.push(Period { activity: Activity::Attempt, from: at, to: Some(at), text: text.to_owned() });
        }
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
                child.into_iter().for_each(|_| row.open(Activity::Child, at, "running"));
            }
            Entry::StepQueued { call } => {
                let text = if run.claim(call).is_some() { "waits for its claim" } else { "waits for a permit" };
                self.get(Subject::Step(call)).into_iter().for_each(|row| row.open(Activity::Wait, at, text));
            }
            // A row has one wait, before its first attempt. A later wait shows as the gap after a backoff.
            Entry::BreakerAwaited(hold) if !self.attempted.contains(&hold.call) => {
                let queued = self.get(Subject::Step(hold.call)).and_then(|row| row.periods.first_mut());
                if let Some(wait) = queued.filter(|period| period.activity == Activity::Wait) {
                    "waits at its circuit breaker".clone_into(&mut wait.text);
                    self.held.insert(hold.call);
                }
            }
            Entry::AttemptStarted { call, .. } => drop(self.attempted.insert(call)),
            Entry::StepDone { call, .. } => self.settle(call, at, "applied"),
            Entry::StepFailed { call, .. } => {
                if run.step(call).is_some_and(|step| step.forward.started == 0) {
                    self.close(Subject::Step(call), at, "not applied");
                }
                self.settle(call, at, "not applied");
            }
            Entry::Undone { call, .. } => self.settle(call, at, "undone"),
            Entry::ChildRecalled { call } => {
                self.close(Subject::Step(call), at, "recalled");
                self.get(Subject::Step(call)).into_iter().for_each(|row| row.open(Activity::Undo, at, "undoing"));
            }
            Entry::ChildReported { call, report, .. } => {
                let is_recalled =
                    |row: &mut Row| row.periods.last().is_some_and(|last| last.activity == Activity::Undo);
                let text = match report {
                    ChildReport::Completed { .. } if self.get(Subject::Step(call)).is_some_and(is_recalled) => return,
                    ChildReport::Completed { .. } => "completed",
                    ChildReport::Refused { .. } => "refused",
                    ChildReport::Cancelled { .. } => "undone",
                    ChildReport::Abandoned { .. } => "abandoned",
                };
                self.close(Subject::Step(call), at, text);
            }
            Entry::WaitStarted { call, wait: WaitKind::Signal { name, .. } } => self.wait(call, Some(&name), at),
            Entry::WaitStarted { call, wait: WaitKind::Sleep { .. } } => self.wait(call, None, at),
            Entry::WaitStartedUntil { call, signal, .. } => self.wait(call, signal.as_deref(), at),
            Entry::SignalReceived { call, .. } => self.close(Subject::Wait(call), at, "received"),
            Entry::WaitElapsed { call } => self.close(Subject::Wait(call), at, "elapsed"),
            Entry::BranchesLost { lost, .. } => self.close_waits(at, |call| lost.contains(&call)),
            Entry::UnwindStarted { .. } => {
                self.close_waits(at, |_| true);
                self.close(
                    Subject::Delay,
                    run.delayed_until.map_or(at, |until| until.clamp(run.started.min(at), at)),
                    "ended",
                );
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
                let open = self.get(Subject::Review(review)).and_then(|row| row.periods.last_mut());
                open.into_iter().for_each(|period| period.text = format!("waits for {owner}"));
            }
            Entry::ReviewSettled { review, by, .. } => {
                self.close(Subject::Review(review), at, &format!("decided by {by}"))
            }
            Entry::Paused { item, by, .. } => self.pause(run, stored, PauseCause::Operator { run: run.id, item }, &by),
            Entry::PausedWithFamily { cause, by, .. } => self.pause(run, stored, cause, &by),
            _ => {}
        }
    }
}

/// Adds a period for each attempt and each backoff. `reviews` has the times at which the step went to review, and
/// `settled` its latest outcome, if it has one.
fn add_attempts(row: &mut Row, attempts: &[AttemptView], reviews: &[Timestamp], settled: Option<Period>) {
    for (index, attempt) in attempts.iter().enumerate() {
        let (activity, name) = match attempt.phase {
            Phase::Forward => (Activity::Attempt, "attempt"),
            Phase::Check => (Activity::Attempt, "check"),
            Phase::Undo => (Activity::Undo, "undo"),
        };
        let next = attempts.get(index + 1).map(|next| next.began);
        let has_failed = attempt.ended.is_some() && !matches!(attempt.outcome.as_str(), "done" | "undone");
        let is_routine = attempt.attempt == 1 && !has_failed && attempt.phase != Phase::Check;
        let outcome = &attempt.outcome;
        row.periods.push(Period {
            activity: if has_failed { Activity::Failure } else { activity },
            from: attempt.began,
            to: attempt.ended.or(next),
            text: if is_routine { outcome.clone() } else { format!("{name} {}: {outcome}", attempt.attempt) },
        });
        // A review replaces the next attempt, so the step is not waiting for one.
        let is_reviewed = |from| reviews.iter().any(|at| *at >= from && next.is_none_or(|next| *at <= next));
        if let (Some(from), Some(again)) = (attempt.ended.filter(|from| !is_reviewed(*from)), attempt.again) {
            let cut_short = settled.as_ref().map(|settled| settled.from).filter(|at| *at >= from);
            let to = next.or(cut_short).map(|end| end.min(again).max(from));
            row.periods.push(Period {
                activity: Activity::Backoff,
                from,
                to,
                text: format!("backoff after {name} {}", attempt.attempt),
            });
        }
    }
    let last_end = attempts.last().and_then(|last| last.ended);
    if let Some(mut settled) = settled.filter(|settled| last_end.is_some_and(|end| end < settled.from)) {
        settled.activity = match settled.text.as_str() {
            "undone" => Activity::Undo,
            "not applied" => Activity::Failure,
            _ => Activity::Attempt,
        };
        row.periods.push(settled);
    }
}
