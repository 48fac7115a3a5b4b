//! The core decision function: what follows from a journal.
//!
//! Pure. No clock, no I/O, no randomness, no store, no tokio: the time, the luck of the jitter and a fresh identity are
//! arguments. The engine, the simulator and the operator's console ask the same function, so they cannot disagree.
//!
//! `next` says what to do now; [`outcome`] turns what an attempt brought into entries. Whoever drives a run repeats:
//! ask it, do that, fold what it wrote, ask again.

mod actions;
mod answers;
mod blob_store;
mod children;
mod command;
mod deadline;
pub mod directive;
pub mod effect_reports;
mod failures;
mod forward;
mod inbox;
mod outcome;
mod pauses;
mod permits;
mod preview;
mod races;
mod requests;
pub mod rewind;
mod summary;
#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::panic)]
mod tests;
mod undo;
mod unknown_outcome;
mod unwind;
mod waits;
#[cfg(any(test, feature = "fuzzing"))]
pub mod walk;

pub use actions::{actions_aside, legal_actions};
pub use children::child_effects;
pub use command::{ChildEffect, Command, Item};
pub use inbox::left;
pub use outcome::{Outcome, outcome};
pub use permits::{Blocker, LimitedCall, Permits};
pub use preview::{Plan, Planned, preview};
pub use requests::{check_open_call, recorded_answer};
pub use summary::{RunSummary, State};
pub use unknown_outcome::is_key_expired;

use crate::contract::StepContract;
use crate::definition::Definition;
use crate::exchange::{Answer, FailureReport, Request, cut};
use crate::journal::{Cause, End, Entry, Phase, Reason, Run, RunPhase, StepState};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};
use std::sync::Arc;
use uuid::Uuid;

/// A worker that is lost this often at the same place is not lost by chance: a person is asked.
pub const CRASH_LIMIT: u32 = 5;

/// The most entries that forward work may write; beyond it a person is asked while there is still room to undo.
pub const JOURNAL_LIMIT: u64 = 10_000;

/// The entry with which a journal is said to be nearly full: eighty in a hundred of the limit.
pub const JOURNAL_WARNING: u64 = JOURNAL_LIMIT / 5 * 4;

/// From this entry on, the log and the status of a run say how full its journal is: a quarter of the limit.
pub const JOURNAL_NOTICE: u64 = JOURNAL_LIMIT / 4;

/// All that a decision may depend on.
#[derive(Debug)]
pub struct Situation<'a> {
    /// The run, folded from its journal.
    pub run: &'a Run,
    /// The machine it follows.
    pub definition: &'a Definition,
    /// Where the body is.
    #[doc(hidden)]
    pub body: &'a BodyState,
    /// What arrived for the run and was not taken up, in order.
    pub inbox: &'a [Item],
    /// When each of them arrived, in the same order.
    #[doc(hidden)]
    pub arrived: &'a [Timestamp],
    /// The time by the store's clock.
    pub now: Timestamp,
    /// The calls whose attempts, which the journal shows as running, are running here: in ascending order.
    pub under_way: &'a [CallNumber],
    /// A fresh identity, for `new_uuid`.
    pub fresh: Uuid,
    /// The worker that asks, and will make the attempts.
    pub worker: &'a str,
    /// The permits of limits, and the exclusive key.
    #[doc(hidden)]
    pub permits: Permits<'a>,
}

/// Where a body is, as whoever polls it sees.
#[derive(Debug, Clone, PartialEq)]
pub enum BodyState {
    /// Not polled since the last answer, or not built at all.
    Unknown,
    /// It asks, and was not answered: for one thing, or for several where branches go on side by side.
    Pending(Arc<[Request]>),
    /// It returned. The second value is the number that its next call would have had.
    Returned(Result<Payload, (Payload, String)>, CallNumber),
    /// It cannot go on: it panicked, or asked for something that cannot be journaled.
    Stuck(String),
    /// It cannot read what the journal answers: its code is not the code that wrote it.
    Incompatible(String),
}

/// What to do now.
#[derive(Debug, Clone, PartialEq)]
pub enum Next {
    /// Write these entries, fold them, and ask again. They may share a commit with what follows.
    Write(Vec<Entry>),
    /// Build or poll the body.
    Poll,
    /// Give the body this answer, then poll it.
    Answer(CallNumber, Answer),
    /// Nothing to do before `until`, or before something arrives or an attempt that is under way ends.
    Suspend {
        /// The time at which to decide again; `None` if only an event can wake the run.
        until: Option<Timestamp>,
    },
    /// The same, and work is due as soon as the run gets a permit or its key.
    Blocked {
        /// The permits or the key that the run lacks.
        on: Blocker,
        /// The time at which to decide again even without them.
        until: Option<Timestamp>,
    },
    /// The body asks for something else than the journal has: its code changed, or it is not deterministic.
    Diverged(String),
    /// The run is over.
    Ended,
}

/// What follows from the situation.
pub fn next(at: &Situation<'_>) -> Next {
    permits::require_key(at, next_with_key(at))
}

/// What follows if the run holds its key, or needs none.
fn next_with_key(at: &Situation<'_>) -> Next {
    let run = at.run;
    if run.ended().is_some() {
        return Next::Ended;
    }
    if let Some((call, phase)) = run.running().find(|(call, _)| at.under_way.binary_search(call).is_err()) {
        return Next::Write(vec![Entry::AttemptLost { call, phase }]);
    }
    // Whoever asks for a cancel, or answers a review, is heard when every attempt has ended: until then none begins.
    if !run.is_attempting()
        && let Some(next) = inbox::take(at)
    {
        return next;
    }
    if run.open_review().is_some() {
        return Next::Suspend { until: None };
    }
    if let Some(next) = deadline::shorten(at).or_else(|| pauses::next(at)) {
        return next;
    }
    match &run.phase {
        RunPhase::Forward => forward::next(at),
        RunPhase::Unwinding(_) if run.is_attempting() => Next::Suspend { until: None },
        RunPhase::Unwinding(cause) => unwind::next(at, cause),
        RunPhase::Ended(_) => Next::Ended,
    }
}

/// Writes the start of an attempt; whoever writes it performs it: see [`to_perform`].
fn start(at: &Situation<'_>, call: CallNumber, phase: Phase, step: &StepState) -> Next {
    if let Some(attempt) = at.permits.missing(call, &step.step, phase) {
        return permits::blocked(at, Blocker::Limits(vec![attempt]), None);
    }
    let attempt = step.attempts(phase).started + 1;
    Next::Write(vec![Entry::AttemptStarted { call, phase, attempt, worker: at.other_worker() }])
}

/// An attempt that is to be performed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AttemptStart {
    /// The call that is attempted.
    pub call: CallNumber,
    /// Whether the step, its check or its undo is attempted.
    pub phase: Phase,
    /// The number of the attempt within its phase, starting at 1.
    pub attempt: u32,
}

/// The attempt that an entry makes due for whoever wrote it, once it and everything before it is durable. To anybody else
/// who finds that entry at the end of a journal it says that the attempt may have been made.
pub fn to_perform(entry: &Entry) -> Option<AttemptStart> {
    match entry {
        Entry::StepIntended { call, child: None, .. } => {
            Some(AttemptStart { call: *call, phase: Phase::Forward, attempt: 1 })
        }
        Entry::AttemptStarted { call, phase, attempt, .. } => {
            Some(AttemptStart { call: *call, phase: *phase, attempt: *attempt })
        }
        _ => None,
    }
}

impl Situation<'_> {
    /// The worker's name, unless it made the attempt before as well: most runs stay with one.
    fn other_worker(&self) -> Option<String> {
        (self.run.worker.as_deref() != Some(self.worker)).then(|| self.worker.to_owned())
    }

    /// Whether something waits until no attempt is under way: a cancel that would be heeded, a person's answer, or a directive.
    fn has_pending_command(&self) -> bool {
        self.inbox.iter().any(|item| match item.command {
            Command::Cancel { .. } => !self.run.past_pivot(),
            Command::Decide { .. } => !answers::is_left_to_its_wait(self, item),
            _ => item.is_directive() && !item.directive().is_some_and(|directive| directive.only_wakes()),
        })
    }

    /// When the inbox item with this number arrived.
    fn arrival_of(&self, item: u64) -> Option<Timestamp> {
        self.inbox.iter().zip(self.arrived).find(|(known, _)| known.number == item).map(|(_, at)| *at)
    }

    /// Whether forward work must not go on: a cancel was accepted or the deadline passed, and no pivot stands in the way.
    fn stop_cause(&self) -> Option<Cause> {
        if self.run.past_pivot() {
            return None;
        }
        if let Some((by, reason)) = self.run.cancel.as_deref() {
            return Some(Cause::Cancelled { by: by.clone(), reason: reason.clone() });
        }
        // A deadline is for forward work: a child that has completed and waits for its parent has none left.
        let deadline = self.run.deadline.filter(|_| self.run.held.is_none());
        deadline.is_some_and(|deadline| deadline <= self.now).then_some(Cause::DeadlineExceeded)
    }

    fn contract(&self, step: &StepState) -> Result<&'static StepContract, Next> {
        self.definition.step(&step.step).ok_or_else(|| {
            Next::Diverged(format!(
                "step `{}` of the journal is unknown in {} v{}",
                step.step, self.definition.name, self.definition.version
            ))
        })
    }

    /// Waits until `instant`, or goes on at once if it has come.
    fn not_before(&self, instant: Option<Timestamp>, go_on: impl FnOnce() -> Next) -> Next {
        match instant {
            Some(instant) if instant > self.now => {
                let deadline =
                    self.run.deadline.filter(|_| self.run.phase == RunPhase::Forward && !self.run.past_pivot());
                Next::Suspend { until: Some(deadline.map_or(instant, |deadline| deadline.min(instant))) }
            }
            _ => go_on(),
        }
    }

    /// Of the effects that can be undone only for a time, the one whose time ends next.
    fn next_undo_expiry(&self) -> Option<(Timestamp, &str)> {
        let steps = self.run.unsettled_steps().filter(|_| !self.run.past_pivot());
        let times = steps.filter_map(|(_, step)| {
            Some((undo::undo_expiry(step, self.definition.step(&step.step)?)?, step.step.as_str()))
        });
        times.filter(|(over, _)| *over > self.now).min()
    }

    fn review(&self, call: Option<CallNumber>, reason: Reason, mut last: FailureReport) -> Next {
        if let Some((over, step)) = self.next_undo_expiry() {
            last.message = cut(&format!("{} (decide before {over}: `{step}` can be undone until then)", last.message));
        }
        let step = call.and_then(|call| self.run.step(call));
        let contract = step.and_then(|step| self.definition.step(&step.step));
        let owner = contract.and_then(|contract| contract.owner).unwrap_or(self.definition.owner);
        let first = match &self.run.phase {
            RunPhase::Unwinding(cause) => Some(report_of(cause)),
            _ => step.and_then(|step| step.first_unknown.as_deref().cloned()).filter(|first| *first != last),
        };
        let forgotten =
            step.zip(contract).is_some_and(|(step, contract)| unknown_outcome::is_forgotten(self, step, contract));
        Next::Write(vec![Entry::ReviewOpened {
            review: u32::try_from(self.run.reviews.len()).unwrap_or(u32::MAX - 1) + 1,
            call,
            reason,
            owner: owner.to_owned(),
            last,
            first,
            actions: actions::available_actions(reason, self.run, call, contract, forgotten),
        }])
    }
}

/// A cause in the words of a failure, for the review that must hold both.
fn report_of(cause: &Cause) -> FailureReport {
    use crate::contract::Class;
    match cause {
        Cause::Refused { message, .. } => FailureReport::internal(Class::Refused, "refused", message),
        Cause::Cancelled { by, reason } => {
            FailureReport::internal(Class::Refused, "cancelled", format!("cancelled by {by}: {reason}"))
        }
        Cause::DeadlineExceeded => FailureReport::internal(Class::Refused, "deadline", "the saga's deadline passed"),
        Cause::Decided { by } => FailureReport::internal(Class::Refused, "decided", format!("{by} decided to unwind")),
    }
}

/// How a run ends when everything is undone.
fn end_of(cause: &Cause) -> End {
    match cause {
        Cause::Refused { error, .. } => End::Refused { error: error.clone() },
        _ => End::Cancelled,
    }
}
