//! The state of a run, as derived from its journal, and the queries about it.
//!
//! Each file has the types and the read-only methods of one subject. The methods that change a run are in `fold`.
//!
//! The state of a call is in up to two places. [`Run::calls`] has what every call needs, and its types are public, so
//! they cannot take another field. A private [`CallRecord`] has the rest, for those calls that need more.

mod backoffs;
mod breakers;
mod by_phase;
mod call_records;
mod calls;
mod failures;
mod family;
mod history;
mod in_flight;
mod index;
mod keys;
mod length;
mod once;
mod optional;
mod pauses;
mod recovery;
mod rewinds;
mod steps;
mod undos;

pub use backoffs::Backoff;
pub use breakers::BreakerWait;
pub(super) use breakers::Delayed;
pub(super) use call_records::CallRecord;
pub use calls::{CallState, ValueKind, ValueState, WaitState};
pub use failures::FailingCall;
pub(super) use failures::{CallFailures, Streak};
pub use history::ConvertedValues;
pub(super) use history::ReportedFailure;
pub(super) use in_flight::{RequestsInFlight, UnansweredAttempt};
pub(super) use index::{Index, Written};
pub(super) use keys::PositionalKey;
pub use once::{ClaimStatus, OnceClaim};
pub(super) use optional::{Handover, OptionalState};
pub(super) use pauses::Pause;
pub(crate) use recovery::{CatchUp, Doubted};
pub(super) use rewinds::DecidedRace;
pub use steps::{Attempts, ChildState, RetryCause, StepState, StepStatus};
pub(super) use undos::Leftover;

use super::entries::{Cause, End, LabelValue, Parent, Review, RulesVersion, TraceContext};
use crate::definition::Fingerprint;
use crate::key::UsedForms;
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};

/// A run, folded from its journal.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// The ID of the run.
    pub id: RunId,
    /// The saga's name.
    pub saga: String,
    /// The saga's version when the run started.
    pub version: u32,
    /// The fingerprint of the definition when the run started.
    pub fingerprint: Fingerprint,
    /// The tenant; empty if there is none.
    pub tenant: String,
    /// The serialized parameters.
    pub inputs: Payload,
    /// The time of the first entry.
    pub started: Timestamp,
    /// The time at which the body starts, if the start was delayed.
    pub delayed_until: Option<Timestamp>,
    /// The turn of an endless saga, starting at 1. Always 1 for other sagas.
    pub turn: u64,
    /// The run of the next turn, if it has started.
    pub next_turn: Option<RunId>,
    /// The run of the previous turn, if there is one.
    pub previous_turn: Option<RunId>,
    /// The state that the body published last.
    pub shown: Option<Box<Payload>>,
    /// The labels, as pairs of name and value.
    pub labels: Vec<(String, LabelValue)>,
    /// The trace that its spans belong to.
    pub trace: Option<Box<TraceContext>>,
    /// In a later turn: the digest of the first turn's input.
    pub(crate) first_input: Option<Box<Payload>>,
    /// The time at which forward work must stop.
    pub deadline: Option<Timestamp>,
    /// The parent, if the run is a child.
    pub parent: Option<Parent>,
    /// The body's output, if the run is a child that stayed open after completing, so that its parent could undo it.
    pub held: Option<Payload>,
    /// Whether the parent has released the run: the parent will no longer undo it, so it may end.
    pub released: bool,
    /// The number of entries in the journal.
    pub length: u64,
    /// The time of the last entry.
    pub updated: Timestamp,
    /// The worker that made the last attempt.
    pub worker: Option<String>,
    /// The body's calls, indexed by call number.
    pub calls: Vec<CallState>,
    /// Whether the run goes forward, is unwinding or has ended.
    pub phase: RunPhase,
    /// The cause of the unwind, if one has started. It remains set after the run ends.
    pub cause: Option<Box<Cause>>,
    /// The caller and the reason of the accepted cancel, if any.
    pub cancel: Option<Box<(String, String)>>,
    /// All reviews so far.
    pub reviews: Vec<Review>,
    /// The numbers of the consumed inbox items.
    pub inbox_taken: Vec<u64>,
    /// The version of the engine's defaults that the run started with.
    #[doc(hidden)]
    pub rules: RulesVersion,
    /// The forms in which keys were used, sorted by call. The flag is set for the key of an undo.
    pub(super) key_forms: Vec<((CallNumber, bool), UsedForms)>,
    /// The state that many runs never need. It is allocated at its first change.
    pub(super) optional: Option<Box<OptionalState>>,
    pub(super) index: Index,
}

/// The phase of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunPhase {
    /// The body is executing.
    Forward,
    /// Effects are being undone.
    Unwinding(Cause),
    /// The run has ended.
    Ended(End),
}

impl Run {
    /// Returns the state of a call, if it is a step.
    pub fn step(&self, call: CallNumber) -> Option<&StepState> {
        match self.calls.get(call.0 as usize) {
            Some(CallState::Step(step)) => Some(step),
            _ => None,
        }
    }

    /// Returns the outputs of those of the calls that have one.
    #[doc(hidden)]
    pub fn outputs<'a>(&self, calls: impl Iterator<Item = &'a CallNumber>) -> Vec<(CallNumber, Payload)> {
        calls.filter_map(|call| Some((*call, self.step(*call)?.output()?.clone()))).collect()
    }

    /// Returns all steps, in call order.
    pub fn steps(&self) -> impl DoubleEndedIterator<Item = (CallNumber, &StepState)> {
        self.calls.iter().enumerate().filter_map(|(number, call)| match call {
            CallState::Step(step) => Some((CallNumber(u32::try_from(number).unwrap_or(u32::MAX)), &**step)),
            _ => None,
        })
    }

    /// Returns the open blocking review, if any.
    pub fn open_review(&self) -> Option<&Review> {
        self.reviews.iter().find(|review| review.open)
    }

    /// Returns the blocking review with this number, whether it is open or settled.
    pub(super) fn blocking_review(&self, number: u32) -> Option<&Review> {
        self.reviews.iter().find(|review| review.number == number)
    }

    /// Returns how the run ended, or `None` if it is still open.
    pub fn ended(&self) -> Option<&End> {
        match &self.phase {
            RunPhase::Ended(end) => Some(end),
            _ => None,
        }
    }
}
