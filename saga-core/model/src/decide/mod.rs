//! The decision function: given a run's state, what happens next.
//!
//! Everything here is pure. The time, the jitter and fresh IDs are arguments, so the engine, the simulator and the
//! operator tools always reach the same decision.
//!
//! The engine's driver, the task that executes one run, calls [`next`] in a loop. It acts on each result, and applies
//! the entries that it writes to the run's state. [`outcome`] turns the result of an attempt into entries.

mod actions;
mod answers;
mod blob_store;
pub mod breakers;
mod changed_types;
mod children;
mod command;
mod deadline;
mod declarations;
pub mod directive;
mod early_undo;
pub mod effect_reports;
mod failures;
mod forward;
pub mod handover;
mod identities;
mod inbox;
mod interruptions;
mod journal_limit;
mod key_expiry;
mod late_items;
mod late_requests;
mod lost_inputs;
pub mod once;
mod outcome;
mod pauses;
mod pending;
mod permits;
mod preview;
mod races;
mod recovery;
mod reports;
mod requested_review;
mod requests;
mod resend;
mod retries;
mod retry_now;
mod review_decisions;
pub mod rewind;
mod step_types;
mod summary;
mod takeover;
#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::panic)]
mod tests;
mod undo;
mod unknown_outcome;
mod unread_values;
pub mod unreadable_signals;
mod unwind;
mod waits;
#[cfg(any(test, feature = "fuzzing"))]
pub mod walk;

pub use actions::{actions_aside, legal_actions};
pub use children::{child_effects, recaller};
pub use command::{ChildEffect, Command, Item};
pub use inbox::left;
pub use interruptions::{Interruption, can_resume, outcome_at_stop};
pub use journal_limit::{JOURNAL_LIMIT, JOURNAL_NOTICE, JOURNAL_WARNING, journal_limit};
pub use key_expiry::{is_key_expired, undeclared_key_age};
pub use late_items::{LateItem, survive_late_item};
pub use late_requests::{arrivals, last_arrival};
pub use outcome::{Outcome, outcome};
pub use pending::PendingRequests;
pub use permits::{Blocker, LimitedCall, Permits};
pub use preview::{Plan, Planned, preview};
pub use reports::ChildReports;
pub use requested_review::retrying_calls;
pub use requests::{check_open_call, recorded_answer};
pub use retries::RetryDefaults;
pub use step_types::{ConversionCache, EnteredValues, StepReader, StepTypes, unread_call};
pub use summary::{RunSummary, State};
#[doc(hidden)]
pub use takeover::EARLY_TAKEOVERS;
pub use unread_values::{AFTER_UNDO_CANNOT_START, cause_of_undone_end, unread_answer, unread_input};

use crate::contract::{Class, Keep, StepContract};
use crate::definition::Definition;
use crate::exchange::{Answer, FailureReport, cut};
use crate::journal::{Action, Cause, Entry, Phase, Reason, Run, RunPhase, StepState};
use crate::payload::Payload;
use crate::recovery::Recovery;
use crate::run::{CallNumber, Timestamp};
use handover::Unreadable;
use uuid::Uuid;

/// A crash-loop review opens when this many consecutive attempts of one call are lost with their worker.
pub const CRASH_LIMIT: u32 = 5;

/// The inputs of a decision.
#[derive(Debug)]
pub struct Situation<'a> {
    /// The run, folded from its journal.
    pub run: &'a Run,
    /// The definition that the run follows.
    pub definition: &'a Definition,
    /// The items of the saga's `keeps(..)`.
    #[doc(hidden)]
    pub keeps: &'a [Keep],
    /// The current types of the steps' inputs and outputs.
    #[doc(hidden)]
    pub types: StepTypes<'a>,
    /// The result of the last poll of the body.
    #[doc(hidden)]
    pub body: &'a BodyState,
    /// The unconsumed inbox items, oldest first. The reports of children need not be among them.
    pub inbox: &'a [Item],
    /// The arrival time of each item in `inbox`.
    #[doc(hidden)]
    pub arrived: &'a [Timestamp],
    /// The unconsumed reports of children.
    #[doc(hidden)]
    pub reports: &'a ChildReports,
    /// The current time by the store's clock.
    pub now: Timestamp,
    /// The calls with an attempt in flight on this worker, sorted. Any other unfinished attempt counts as lost.
    pub under_way: &'a [CallNumber],
    /// The end of the previous worker's lease, if this worker took the run over before that time.
    #[doc(hidden)]
    pub previous_lease_end: Option<Timestamp>,
    /// An unused ID, for `new_uuid` or a new run in a test or a simulation.
    pub fresh: Uuid,
    /// The ID of the store. With it, new IDs are derived from their cause instead of being `fresh`.
    #[doc(hidden)]
    pub store_id: Option<Uuid>,
    /// The store's latest recovery from a loss of commits.
    #[doc(hidden)]
    pub recovery: Option<&'a Recovery>,
    /// The name of the worker that will perform the attempts.
    pub worker: &'a str,
    /// The permits that the run has for limited steps, and whether it holds its `exclusive` key.
    #[doc(hidden)]
    pub permits: Permits<'a>,
    /// The engine's retry policies for the steps, undos and checks that declare none.
    #[doc(hidden)]
    pub retries: &'a RetryDefaults,
}

/// The state of a saga's body after a poll.
#[derive(Debug, Clone)]
pub enum BodyState {
    /// The body was not built yet, or not polled since the last answer.
    Unknown,
    /// The body waits for answers to these requests. Concurrent branches can have one each.
    Pending(PendingRequests),
    /// The body returned. The second value is the number that its next call would have had.
    Returned(Result<Payload, (Payload, String)>, CallNumber),
    /// The body panicked, or requested something that cannot be journaled.
    Stuck(String),
    /// The body cannot deserialize an answer from the journal, because different code wrote it.
    Incompatible(String),
}

/// The next action of a run's driver.
#[derive(Debug, Clone, PartialEq)]
pub enum Next {
    /// Write these entries, fold them, and decide again. They may share a commit with later entries.
    Write(Vec<Entry>),
    /// Build or poll the body.
    Poll,
    /// Give the body this answer, then poll it.
    Answer(CallNumber, Answer),
    /// Wait until `until`, until an inbox item arrives, or until an attempt in flight ends.
    Suspend {
        /// The time at which to decide again; `None` if only an event can wake the run.
        until: Option<Timestamp>,
    },
    /// Like `Suspend`, but also decide again as soon as the run gets a permit or its `exclusive` key.
    Blocked {
        /// The permits or the key that the run lacks.
        on: Blocker,
        /// The time at which to decide again even without them.
        until: Option<Timestamp>,
    },
    /// The body's requests do not match the journal: its code changed, or it is not deterministic.
    Diverged(String),
    /// This worker cannot read one of the run's values in full. [`handover::Search`] decides what follows.
    Unreadable(Unreadable),
    /// The run has ended.
    Ended,
}

impl Next {
    fn opens_review(&self) -> bool {
        matches!(self, Next::Write(entries) if entries.iter().any(|entry| matches!(entry, Entry::ReviewOpened { .. })))
    }
}

/// Decides what the run does next.
pub fn next(at: &Situation<'_>) -> Next {
    let next = once::settle_first(at, permits::require_key(at, late_requests::keep_order(at, next_with_key(at))));
    let next = unread_values::end_handover(at, unread_values::guard(at, next));
    changed_types::record(at, next)
}

/// Decides as if the run held its `exclusive` key.
fn next_with_key(at: &Situation<'_>) -> Next {
    let run = at.run;
    if run.ended().is_some() {
        return Next::Ended;
    }
    if let Some(next) = takeover::record_loss(at).or_else(|| recovery::record(at)) {
        return next;
    }
    // Cancels and decisions are consumed only when no attempt is in flight. No new attempt starts while they wait.
    if let Some(next) = if run.is_attempting() { retry_now::take(at) } else { inbox::take(at) } {
        return next;
    }
    if run.open_review().is_some() {
        return recovery::resume(at).unwrap_or(Next::Suspend { until: None });
    }
    if let Some(next) = requested_review::next(at) {
        return next;
    }
    if let Some(next) = deadline::shorten(at).or_else(|| pauses::next(at)).or_else(|| recovery::catch_up(at)) {
        return next;
    }
    match &run.phase {
        RunPhase::Forward => recovery::guard(at, forward::next(at)),
        RunPhase::Unwinding(_) if run.is_attempting() => Next::Suspend { until: None },
        RunPhase::Unwinding(cause) => recovery::guard(at, unwind::next(at, cause)),
        RunPhase::Ended(_) => Next::Ended,
    }
}

/// Writes the start of an attempt, unless it lacks a claim, a pass or a permit. The same worker performs it: see
/// [`to_perform`].
fn start(at: &Situation<'_>, call: CallNumber, phase: Phase, step: &StepState) -> Next {
    if let Some(problem) = unread_call(at.run, at.definition, &at.types, call, step) {
        return Next::Unreadable(Unreadable::recorded(problem));
    }
    at.not_before(takeover::earliest_retry(at, call, phase, step), || {
        if let Some(next) = (phase == Phase::Forward).then(|| once::hold_back(at, call, step)).flatten() {
            return next;
        }
        if let Some(next) = breakers::hold_back(at, call, phase, step) {
            return next;
        }
        if let Some(attempt) = at.permits.missing(call, &step.step, phase) {
            return permits::blocked(at, Blocker::Limits(vec![attempt]), None);
        }
        let attempt = step.attempts(phase).started + 1;
        Next::Write(vec![Entry::AttemptStarted { call, phase, attempt, worker: at.worker_if_changed() }])
    })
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

/// Returns the attempt that the writer of `entry` must perform once the journal is durable up to that entry. Any other
/// worker that finds the entry must assume that the attempt may have been made.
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
    /// Returns the first unfinished attempt that is not in flight on this worker.
    fn lost_attempt(&self) -> Option<(CallNumber, Phase)> {
        // Every attempt in flight is unfinished, so equal counts mean that none is lost.
        if self.under_way.len() == self.run.running_count() {
            return None;
        }
        self.run.running().find(|(call, _)| self.under_way.binary_search(call).is_err())
    }

    /// Returns the worker's name, or `None` in the usual case that the same worker made the previous attempt.
    fn worker_if_changed(&self) -> Option<String> {
        (self.run.worker.as_deref() != Some(self.worker)).then(|| self.worker.to_owned())
    }

    /// Returns whether an inbox item waits for the attempts in flight to end. A cancel past the pivot does not count.
    fn has_pending_command(&self) -> bool {
        self.inbox.iter().any(|item| match item.command {
            Command::Cancel { .. } => !self.run.past_pivot(),
            Command::Decide { .. } => !answers::is_left_to_its_wait(self, item),
            _ => item.is_directive() && !item.directive().is_some_and(|directive| directive.only_wakes()),
        })
    }

    fn arrival_of(&self, item: u64) -> Option<Timestamp> {
        self.inbox.iter().zip(self.arrived).find(|(known, _)| known.number == item).map(|(_, at)| *at)
    }

    /// Returns the reason to stop forward work: an accepted cancel or the deadline. Neither applies past the pivot.
    fn stop_cause(&self) -> Option<Cause> {
        if self.run.past_pivot() {
            return None;
        }
        if let Some((by, reason)) = self.run.cancel.as_deref() {
            return Some(Cause::Cancelled { by: by.clone(), reason: reason.clone() });
        }
        // The deadline limits forward work, and a held child has none left.
        let deadline = self.run.deadline.filter(|_| self.run.held.is_none());
        deadline.is_some_and(|deadline| deadline <= self.now).then_some(Cause::DeadlineExceeded)
    }

    /// Returns the step's contract, or `Next::Diverged` if the definition does not have the step.
    fn contract(&self, step: &StepState) -> Result<&'static StepContract, Next> {
        let Definition { name, version, .. } = self.definition;
        let unknown = || Next::Diverged(format!("step `{}` of the journal is unknown in {name} v{version}", step.step));
        self.definition.step(&step.step).ok_or_else(unknown)
    }

    /// Returns whether not even an operator may make this call return `Err`. The compiler assumes that a `retriable`
    /// step never fails, so the body would return that error after a pivot, and the run could not continue.
    fn must_not_fail(&self, call: CallNumber) -> bool {
        let is_awaited = |step: &&StepState| self.run.goes_forward(call) && step.output().is_none();
        let Some(step) = self.run.step(call).filter(is_awaited) else { return false };
        self.definition.step(&step.step).is_none_or(|contract| contract.retriable)
            && (self.run.past_pivot_besides(call) || self.definition.has_pivot_beside(&step.step))
    }

    /// Suspends the run until `instant` or an earlier deadline, or calls `proceed` if `instant` has passed.
    fn not_before(&self, instant: Option<Timestamp>, proceed: impl FnOnce() -> Next) -> Next {
        match instant {
            Some(instant) if instant > self.now => {
                let deadline =
                    self.run.deadline.filter(|_| self.run.phase == RunPhase::Forward && !self.run.past_pivot());
                Next::Suspend { until: Some(deadline.map_or(instant, |deadline| deadline.min(instant))) }
            }
            _ => proceed(),
        }
    }

    /// Returns the time at which the next undo window closes, and the name of its step.
    fn next_undo_expiry(&self) -> Option<(Timestamp, &str)> {
        let steps = self.run.unsettled_steps().filter(|_| !self.run.past_pivot());
        let times = steps.filter_map(|(_, step)| {
            Some((undo::undo_expiry(step, self.definition.step(&step.step)?)?, step.step.as_str()))
        });
        times.filter(|(expiry, _)| *expiry > self.now).min()
    }

    fn review(&self, call: Option<CallNumber>, reason: Reason, mut last: FailureReport) -> Next {
        if let Some((expiry, step)) = self.next_undo_expiry() {
            last.message =
                cut(&format!("{} (decide before {expiry}: `{step}` can be undone until then)", last.message));
        }
        let step = call.and_then(|call| self.run.step(call));
        let contract = step.and_then(|step| self.definition.step(&step.step));
        let owner = contract.and_then(|contract| contract.owner).unwrap_or(self.definition.owner);
        let first = match &self.run.phase {
            RunPhase::Unwinding(cause) => Some(report_of(cause)),
            _ => step.and_then(|step| step.first_unknown.as_deref().cloned()).filter(|first| *first != last),
        };
        let key_expired =
            step.zip(contract).is_some_and(|(step, contract)| key_expiry::has_key_expired(self, step, contract));
        let mut actions = actions::available_actions(reason, self.run, call, contract, key_expired);
        if let Some(call) = call.filter(|call| self.must_not_fail(*call)) {
            let failing = if self.run.denied_by(call).is_some() { Action::MarkNotApplied } else { Action::Compensate };
            actions.retain(|action| *action != failing);
        }
        Next::Write(vec![Entry::ReviewOpened {
            review: u32::try_from(self.run.reviews.len()).unwrap_or(u32::MAX - 1) + 1,
            call,
            reason,
            owner: owner.to_owned(),
            last,
            first,
            actions,
        }])
    }
}

/// Converts the cause of an unwind into a failure report, so that a review can show it next to the undo's failure.
fn report_of(cause: &Cause) -> FailureReport {
    let code = match cause {
        Cause::Refused { .. } => "refused",
        Cause::Cancelled { .. } => "cancelled",
        Cause::DeadlineExceeded => "deadline",
        Cause::Decided { .. } => "decided",
    };
    FailureReport::internal(Class::Refused, code, summary::describe_cause(cause))
}
