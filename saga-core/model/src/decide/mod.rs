//! The decision function: given a run's state, what happens next.
//!
//! Everything here is pure. The time, the jitter and fresh IDs are arguments, so the engine, the simulator and the
//! operator tools always reach the same decision.
//!
//! The engine's driver, the task that executes one run, calls [`next`] in a loop. It acts on each result, and applies
//! the entries that it writes to the run's state. [`outcome`] turns the result of an attempt into entries.
//!
//! Read [`next`] first. It proposes a decision, and takes it through the gates. The rules are in these modules, each of
//! which uses only those below it:
//!
//! | module | decides |
//! | --- | --- |
//! | `forecast` | nothing: it tells an operator what would follow a decision about a review |
//! | `gates` | what must happen before any decision may take effect |
//! | `forward`, `unwind` | which call a run attends to next, and when the run ends |
//! | `steps` | whether an open step is retried, checked, undone, failed or reviewed |
//! | `recovery` | what a run must rule out after its store has lost commits |
//! | `calls` | how the body's requests are replayed or started, and when a wait or a child ends |
//! | `inbox` | when a cancel, a pause, a report or an operator's decision takes effect |
//! | `reviews` | what a review shows, and which actions it offers |
//! | `undo` | when an undo is sent, retried or reviewed |
//! | `attempts` | what an attempt waits for, and how its end is recorded |
//! | `long_waits` | when a long wait opens a review, and when the run closes it |
//! | `values` | whether this worker can use the values that other code has stored |
//! | `inputs` | nothing: it has the types of a [`Situation`]'s parts |
//!
//! A few terms occur everywhere:
//!
//! - A *call* is one request of the body, such as a step or a wait. Calls are numbered from 0.
//! - An *attempt* is one execution of a step, of its *check* (which looks the effect up) or of its *undo*.
//! - A step is *in doubt* if one of its requests may have taken effect, as after a timeout. Its *quiet time* is the
//!   time until which such a request can still take effect: the last sign of the request, plus the step's `timeout`,
//!   plus its `settle` or the default for that. It is never before the end of a lost worker's lease.
//! - An attempt's `urge` says why it is due apart from the retry policy: an operator has `Asked` for it, it is a `Repeat`
//!   of a lost or interrupted one, or it is a `Resend` after a check has found no effect.
//! - A run *unwinds* when it gives up and undoes its effects. It cannot do so after its *pivot*, the first irreversible
//!   step that may have taken effect.
//! - A *held* child has completed, but stays open until its parent either *releases* it or *recalls* it to be undone.
//! - A *key* is an idempotency key, and a *claim* is that of a `once` step. Other keys are always named in full.

mod attempts;
mod calls;
mod forecast;
mod forward;
mod gates;
mod inbox;
mod inputs;
mod journal_limit;
pub mod long_waits;
mod preview;
mod recovery;
mod reviews;
mod situation;
mod steps;
mod summary;
#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::panic)]
mod tests;
mod undo;
mod unwind;
mod values;
#[cfg(any(test, feature = "fuzzing"))]
pub mod walk;

pub use attempts::interruptions::{Interruption, can_resume, outcome_at_stop};
pub use attempts::key_expiry::{is_key_expired, undeclared_key_age};
pub use attempts::outcome::{AuthoredOutcome, Outcome, outcome};
pub use attempts::start::{AttemptStart, CRASH_LIMIT, to_perform};
#[doc(hidden)]
pub use attempts::takeover::EARLY_TAKEOVERS;
pub use attempts::{breakers, once};
pub use calls::children::{child_effects, recaller};
pub use calls::requests::{check_open_call, recorded_answer};
pub use forecast::{Forecast, Forecaster, RunFate, StepFate};
pub use gates::key_review_time;
pub use inbox::answers::answered_wait;
pub use inbox::late_items::{LateItem, survive_late_item};
pub use inbox::requested_review::retrying_calls;
pub use inbox::review_decisions::left;
pub use inbox::{effect_reports, rewind, skip};
pub use inputs::binding::Binding;
pub use inputs::command::{ChildEffect, Command, Item};
pub use inputs::directive;
pub use inputs::key_stall::{KeyStall, KeyWait};
pub use inputs::lost_inputs::is_protected_by_its_check;
pub use inputs::pending::PendingRequests;
pub use inputs::permits::{Blocker, LimitedCall, Permits};
pub use inputs::reports::ChildReports;
pub use inputs::retries::RetryDefaults;
pub use journal_limit::{JOURNAL_LIMIT, JOURNAL_NOTICE, JOURNAL_WARNING, journal_limit};
pub use preview::{Plan, Planned, preview};
pub use reviews::actions::{actions_aside, legal_actions};
pub use reviews::step_rules::steps_beside_a_pivot;
pub use summary::{RunSummary, State};
pub use values::step_types::{ConversionCache, EnteredValues, StepReader, StepTypes, unread_call};
pub use values::unread_values::{AFTER_UNDO_CANNOT_START, cause_of_undone_end, unread_answer, unread_input};
pub use values::{handover, unreadable_signals};

use crate::contract::Keep;
use crate::definition::Definition;
use crate::exchange::Answer;
use crate::journal::{Entry, Run, RunPhase};
use crate::payload::Payload;
use crate::recovery::Recovery;
use crate::run::{CallNumber, Timestamp};
use attempts::start::start;
use attempts::takeover;
use calls::deadline;
use gates::Proposal;
use inbox::{bound_signals, pauses, requested_review, retry_now};
use std::collections::BTreeMap;
use uuid::Uuid;
use values::handover::Unreadable;

/// Decides what the run does next.
pub fn next(at: &Situation<'_>) -> Next {
    let proposal = match respond(at) {
        Some(next) => Proposal::Response(next),
        None => Proposal::Progress(advance(at)),
    };
    gates::apply(at, proposal)
}

/// Responds to the events that come before the saga's own progress. The first rule that applies decides.
fn respond(at: &Situation<'_>) -> Option<Next> {
    let run = at.run;
    if run.ended().is_some() {
        return Some(Next::Ended);
    }

    // All later rules rely on the journal, so it first has to say what may have happened without a record: an attempt
    // whose worker has died, or anything at all in the lost period of a restore.
    if let Some(next) = takeover::record_loss(at) {
        return Some(next);
    }
    if let Some(next) = recovery::record(at) {
        return Some(next);
    }

    // A stale signal has no effect, so it need not wait for the attempts in flight.
    if let Some(next) = bound_signals::dismiss_stale(at) {
        return Some(next);
    }

    // A cancel or an operator's decision stays in the inbox while an attempt is in flight, and no new attempt starts
    // meanwhile. Only "retry now" need not wait.
    let from_inbox = if run.is_attempting() { retry_now::take(at) } else { inbox::take(at) };
    if from_inbox.is_some() {
        return from_inbox;
    }

    // A review stops the whole run. A person settles it through the inbox, unless its cause goes first: a long
    // wait ends, or a lost signal is sent again.
    if run.open_review().is_some() {
        if let Some(next) = long_waits::resume(at) {
            return Some(next);
        }
        return Some(recovery::resume(at).unwrap_or(Next::Suspend { until: None }));
    }
    if let Some(next) = requested_review::next(at) {
        return Some(next);
    }

    if let Some(next) = deadline::shorten(at) {
        return Some(next);
    }
    if let Some(next) = pauses::next(at) {
        return Some(next);
    }
    recovery::try_to_catch_up(at)
}

/// Makes progress: serves the body, or undoes the run's effects.
fn advance(at: &Situation<'_>) -> Next {
    match &at.run.phase {
        RunPhase::Forward => forward::next(at),
        // An unwind makes one attempt at a time.
        RunPhase::Unwinding(_) if at.run.is_attempting() => Next::Suspend { until: None },
        RunPhase::Unwinding(cause) => unwind::next(at, cause),
        RunPhase::Ended(_) => Next::Ended,
    }
}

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
    /// The bindings of the unconsumed items that have one, by item number.
    #[doc(hidden)]
    pub bindings: &'a BTreeMap<u64, Binding>,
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
    /// When the store's server changed, if that may have lost commits and the engine's defaults guard against it.
    #[doc(hidden)]
    pub server_change: Option<Timestamp>,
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
