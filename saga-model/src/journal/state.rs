//! The state of a run, as its journal gives it.

use super::amount::Amount;
use super::entry_fields::{By, Cause, End, Parent, PauseCause, Phase, WaitKind};
use super::label::LabelValue;
use super::review::Review;
use super::trace::TraceContext;
use crate::definition::Fingerprint;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Range;

/// The version of the engine's defaults that a run started with. An upgrade does not change the behaviour of open runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RulesVersion(u32);

impl RulesVersion {
    /// An idempotency key is trusted forever, unless its step declares `remembered`.
    pub const ORIGINAL: RulesVersion = RulesVersion(0);
    /// Without `remembered`, a key is trusted for [`DEFAULT_MEMORY`](crate::contract::DEFAULT_MEMORY).
    pub const EXPIRING_KEYS: RulesVersion = RulesVersion(1);
    /// The version of new runs.
    pub const CURRENT: RulesVersion = RulesVersion::EXPIRING_KEYS;
}

/// A run, folded from its journal.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// Its identity.
    pub id: RunId,
    /// The saga.
    pub saga: String,
    /// Its version.
    pub version: u32,
    /// The fingerprint of its machine when the run started.
    pub fingerprint: Fingerprint,
    /// Whose it is; empty if no tenant was named.
    pub tenant: String,
    /// The parameters.
    pub inputs: Payload,
    /// When it started.
    pub started: Timestamp,
    /// When its body begins, if its start was delayed.
    pub delayed_until: Option<Timestamp>,
    /// Which turn of an endless saga it is: 1 for the first, and for all other sagas.
    pub turn: u64,
    /// The run of the next turn, if it has begun.
    pub next_turn: Option<RunId>,
    /// The run of the turn before, if there is one.
    pub previous_turn: Option<RunId>,
    /// The state that its body showed last.
    pub shown: Option<Box<Payload>>,
    /// Its labels, by name.
    pub labels: Vec<(String, LabelValue)>,
    /// The trace that its spans belong to.
    pub trace: Option<Box<TraceContext>>,
    /// In a later turn: the digest of the first turn's input.
    pub(crate) first_input: Option<Box<Payload>>,
    /// Until when forward work may go on.
    pub deadline: Option<Timestamp>,
    /// Whose child it is.
    pub parent: Option<Parent>,
    /// What the body returned, where the run waits for its parent to need it no more.
    pub held: Option<Payload>,
    /// Whether its parent said so.
    pub released: bool,
    /// How many entries the journal has.
    pub length: u64,
    /// When the last entry was written.
    pub updated: Timestamp,
    /// The worker that made the last attempt.
    pub worker: Option<String>,
    /// Calls, waits and values, by number.
    pub calls: Vec<CallState>,
    /// Where the run is.
    pub phase: RunPhase,
    /// Why effects are, or were, undone.
    pub cause: Option<Box<Cause>>,
    /// An accepted cancel: who and why.
    pub cancel: Option<Box<(String, String)>>,
    /// All reviews so far.
    pub reviews: Vec<Review>,
    /// The inbox items that were taken up.
    pub inbox_taken: Vec<u64>,
    /// The defaults that it started with.
    #[doc(hidden)]
    pub rules: RulesVersion,
    pub(super) rare: Option<Box<Rare>>,
    /// Where to look, so that no review walks a long run.
    pub(super) index: Index,
}

/// The few calls that reviews are about. Kept by the fold: cost per step must not grow with the length of the run.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Index {
    /// Steps that are not settled.
    pub(super) open: Sorted<CallNumber>,
    /// Steps about which an unwind may still have something to do, in the order of their completion.
    pub(super) unsettled: Sorted<(u64, CallNumber)>,
    /// Steps with an attempt that has no recorded end.
    pub(super) running: Sorted<CallNumber>,
    /// Irreversible steps whose effect is there or possible.
    pub(super) pivots: Sorted<CallNumber>,
    /// Waits that have not ended.
    pub(super) waits: Sorted<CallNumber>,
    /// Undos that the body asked for and that have not ended.
    pub(super) undos: Sorted<CallNumber>,
    /// The calls of branches that have lost a race.
    pub(super) lost: Sorted<CallNumber>,
    /// Whether a call has begun while another one was open.
    pub(super) has_branched: bool,
}

/// Few things, each once, in order. What comes and goes does so near the end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Sorted<T>(Vec<T>);

impl<T> Default for Sorted<T> {
    fn default() -> Self {
        Sorted(Vec::new())
    }
}

impl<T: Ord + Copy> Sorted<T> {
    /// All of them, in order.
    pub(super) fn iter(&self) -> impl Iterator<Item = T> {
        self.0.iter().copied()
    }

    pub(super) fn has(&self, one: T) -> bool {
        self.0.binary_search(&one).is_ok()
    }

    pub(super) fn keep(&mut self, one: T, wanted: bool) {
        match self.0.binary_search(&one) {
            Ok(place) if !wanted => drop(self.0.remove(place)),
            Err(place) if wanted => {
                // Most runs have one at a time.
                if self.0.is_empty() {
                    self.0.reserve_exact(1);
                }
                self.0.insert(place, one);
            }
            _ => {}
        }
    }
}

/// Where a run is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunPhase {
    /// Forward work.
    Forward,
    /// Effects are undone.
    Unwinding(Cause),
    /// Over.
    Ended(End),
}

/// One call of the body. Small: a run may have thousands, most of them of one kind.
#[derive(Debug, Clone, PartialEq)]
pub enum CallState {
    /// A step.
    Step(Box<StepState>),
    /// A wait.
    Wait(Box<WaitState>),
    /// A value.
    Value(Box<ValueState>),
}

impl CallState {
    /// About how many bytes it takes.
    #[doc(hidden)]
    pub fn size(&self) -> usize {
        const SMALL: usize = 256;
        let values = match self {
            CallState::Step(step) => step.inputs.bytes().len() + step.output().map_or(0, |output| output.bytes().len()),
            CallState::Wait(wait) => wait.ended.iter().flatten().map(|came| came.bytes().len()).sum(),
            CallState::Value(_) => 0,
        };
        SMALL + values
    }

    /// The entry with which it came to its end. Branches that go on side by side are answered in this order, also on a replay.
    pub fn settled(&self) -> Option<u64> {
        match self {
            CallState::Step(step) => step.settled,
            CallState::Wait(wait) => wait.settled,
            CallState::Value(value) => value.settled(),
        }
    }
}

/// A wait.
#[derive(Debug, Clone, PartialEq)]
pub struct WaitState {
    /// For what.
    pub kind: WaitKind,
    /// Until when.
    pub until: Option<Timestamp>,
    /// How it ended: the signal, or `None` when the time was over.
    pub ended: Option<Option<Payload>>,
    /// The entry that ended it.
    pub settled: Option<u64>,
}

/// A value that was drawn, or an undo that the body asked for.
#[derive(Debug, Clone, PartialEq)]
pub struct ValueState {
    /// `now` or `new_uuid`; or `undo`, a space and the number of the call that is undone; or words for another call that is neither a step nor a wait.
    pub kind: String,
    /// The value.
    pub value: Payload,
    /// The entry that drew it, or said that the effect is undone; 0 before that.
    pub settled: u64,
}

/// The kind of a call that is neither a step nor a wait. See [`ValueState::kind()`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ValueKind<'a> {
    /// A call of `now`.
    Now,
    /// A call of `new_uuid`.
    Uuid,
    /// A call of `undo` for this step.
    Undo(CallNumber),
    /// Waits until the steps of lost branches, or of a rewind, are undone.
    Withdrawal,
    /// A placeholder for a call whose branch lost before the call started.
    NeverBegan,
    /// A call of `show_state`.
    ShowState,
    /// The answer to the request that this wait received.
    Answer(CallNumber),
    /// The detached start of the saga with this name.
    DetachedStart(&'a str),
    /// A kind that this version does not know.
    Unknown(&'a str),
}

/// A step that was intended.
#[derive(Debug, Clone, PartialEq)]
pub struct StepState {
    /// Its name.
    pub step: String,
    /// Its inputs.
    pub inputs: Payload,
    /// Calls whose evidence it needs.
    pub needs: Vec<CallNumber>,
    /// Calls whose evidence it consumes.
    pub consumes: Vec<CallNumber>,
    /// Whether it is irreversible.
    pub pivot: bool,
    /// Whether its effect is written by the very commit that says that it is done: then there is never a doubt.
    pub transactional: bool,
    /// Where it is a saga and no step: its run, and what is known of that.
    pub child: Option<ChildState>,
    /// The key under which its effect was sent, where that is not ours: see `Adoption`.
    pub key: Option<String>,
    /// When it was first intended.
    pub intended: Timestamp,
    /// What is known of the effect.
    pub status: StepStatus,
    /// The entry since when it is known.
    pub settled: Option<u64>,
    /// Attempts of the effect.
    pub forward: Attempts,
    /// Lookups since the last unknown outcome.
    pub check: Attempts,
    /// Attempts of the undo.
    pub undo: Attempts,
    /// Since when an effect is possible but not known; `None` when every attempt so far is accounted for.
    pub doubt: Option<Timestamp>,
    /// The first unknown outcome, for the review.
    pub first_unknown: Option<Box<FailureReport>>,
    /// A person asked for the undo although the outcome is unknown, or evidence ran out and the undo is safe.
    pub neutralise: bool,
    /// The call that consumed its obligation.
    pub consumed_by: Option<CallNumber>,
    /// Whether it was neutralised.
    pub undone: Option<By>,
    /// Whether it was recorded as staying.
    pub kept: bool,
}

/// A child, as its parent knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChildState {
    /// Its run.
    pub run: RunId,
    /// Whether it was asked to undo what it did.
    pub recalled: bool,
    /// Whether it can say nothing more: it has ended otherwise than its parent knew how to ask for.
    pub gone: bool,
}

/// What is known of a step's effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StepStatus {
    /// Not settled.
    Open,
    /// There.
    Done {
        /// The output.
        output: Payload,
        /// Who confirmed it.
        by: By,
    },
    /// Not there.
    Failed {
        /// What the body is told.
        error: StepErrorRecord,
    },
}

/// The attempts of one phase of a call.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Attempts {
    /// The number of the last attempt that was started.
    pub started: u32,
    /// Ended without success, within the present budget. What a policy's `times` counts.
    pub failed: u32,
    /// Lost one after the other, with no answer in between. What tells a crash loop.
    pub lost: u32,
    /// The last one has no recorded end.
    pub running: bool,
    /// Not before this.
    pub again: Option<Timestamp>,
    /// The last failure, with the step's own error. Most attempts have none: it takes no room then.
    pub last: Option<Box<(FailureReport, Option<Payload>)>>,
    /// The last answer of a check.
    pub look: Option<super::entry_fields::Look>,
    /// Why another attempt is due whatever the policy says.
    pub urge: RetryCause,
}

/// Why an attempt is due whatever the policy says.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum RetryCause {
    /// It is not.
    #[default]
    None,
    /// The last one was lost or interrupted: that was not a failed attempt.
    Repeat,
    /// The effect was looked up and is known not to be there.
    Resend,
    /// A person asked for it.
    Asked,
}

impl StepState {
    /// The attempts of a phase.
    pub fn attempts(&self, phase: Phase) -> &Attempts {
        match phase {
            Phase::Forward => &self.forward,
            Phase::Check => &self.check,
            Phase::Undo => &self.undo,
        }
    }

    pub(super) fn attempts_mut(&mut self, phase: Phase) -> &mut Attempts {
        match phase {
            Phase::Forward => &mut self.forward,
            Phase::Check => &mut self.check,
            Phase::Undo => &mut self.undo,
        }
    }

    /// The phase whose attempt has no recorded end.
    pub fn running(&self) -> Option<Phase> {
        [Phase::Forward, Phase::Check, Phase::Undo].into_iter().find(|phase| self.attempts(*phase).running)
    }

    /// The confirmed output.
    pub fn output(&self) -> Option<&Payload> {
        match &self.status {
            StepStatus::Done { output, .. } => Some(output),
            _ => None,
        }
    }

    /// Its place among the completed steps; behind them all while it is not settled. An unwind goes from the last one to the first.
    pub(crate) fn completed(&self) -> u64 {
        self.settled.unwrap_or(u64::MAX)
    }

    /// Whether an unwind may still have something to do about it.
    #[doc(hidden)]
    pub fn is_unsettled(&self) -> bool {
        match self.status {
            StepStatus::Open => true,
            StepStatus::Done { .. } => self.undone.is_none() && self.consumed_by.is_none() && !self.kept,
            StepStatus::Failed { .. } => false,
        }
    }

    /// Whether its undo is, or was, called in case, while its outcome was unknown.
    #[doc(hidden)]
    pub fn is_being_neutralised(&self) -> bool {
        self.status == StepStatus::Open && (self.neutralise || self.undone.is_some())
    }

    /// Whether an effect may be out there that is neither undone nor consumed.
    pub fn may_have_an_effect(&self) -> bool {
        self.undone.is_none()
            && self.consumed_by.is_none()
            && match self.status {
                StepStatus::Open if self.transactional => false,
                StepStatus::Open => self.doubt.is_some() || self.forward.running || self.child.is_some(),
                StepStatus::Done { .. } => true,
                StepStatus::Failed { .. } => false,
            }
    }
}

/// A pause that a run has heard of.
#[derive(Debug, Clone, PartialEq)]
pub struct Pause {
    #[doc(hidden)]
    pub cause: PauseCause,
    pub(crate) by: String,
    pub(crate) why: String,
    pub(crate) since: Timestamp,
    /// The sequence number of the entry that ended it.
    #[doc(hidden)]
    pub ended: Option<u64>,
}

/// Identifies a report that the run has taken: the call, the provider's time and the evidence.
type ReportId = (CallNumber, Option<Timestamp>, String);

/// What few runs have.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct Rare {
    pub(super) pauses: Vec<Pause>,
    /// When the latest forward attempt began, for the calls that have had more than one.
    pub(super) retries: BTreeMap<CallNumber, Timestamp>,
    pub(super) reported_failures: Vec<ReportId>,
    /// The steps that were undone before an unwind, each with the number that the next call had at that time.
    pub(super) undone: Vec<(CallNumber, CallNumber)>,
    /// The shown states that a rewind can restore, each with the call that replaced it.
    pub(super) replaced_states: Vec<(CallNumber, Option<Box<Payload>>)>,
    /// The calls that were taken back. The last one of each range waits until the others are undone.
    pub(super) withdrawn: Vec<Range<u32>>,
    /// For each race that is decided: the first call that lost, and the call that says so.
    pub(super) races: Vec<(CallNumber, CallNumber)>,
    /// The start of each attempt to undo a step that may have taken effect, by call.
    pub(super) undos: Vec<(CallNumber, Timestamp)>,
    /// The first turn of the endless saga that this later turn belongs to.
    pub(super) first_turn: Option<RunId>,
    /// The state that the turn before showed last.
    pub(super) carried_state: Option<Payload>,
    /// The other runs whose blobs this one was given.
    pub(super) blob_owners: std::collections::BTreeSet<RunId>,
    /// What the effects are worth, by call.
    pub(super) amounts: Vec<(CallNumber, Amount)>,
}

impl Run {
    pub(super) fn rare(&mut self) -> &mut Rare {
        self.rare.get_or_insert_default()
    }

    /// The step of a call.
    pub fn step(&self, call: CallNumber) -> Option<&StepState> {
        match self.calls.get(call.0 as usize) {
            Some(CallState::Step(step)) => Some(step),
            _ => None,
        }
    }

    /// All steps, in the order of their calls.
    pub fn steps(&self) -> impl DoubleEndedIterator<Item = (CallNumber, &StepState)> {
        self.calls.iter().enumerate().filter_map(|(number, call)| match call {
            CallState::Step(step) => Some((CallNumber(u32::try_from(number).unwrap_or(u32::MAX)), &**step)),
            _ => None,
        })
    }

    /// The steps that are not settled, in the order of their calls: more than one where branches go on side by side.
    pub fn open_steps(&self) -> impl DoubleEndedIterator<Item = (CallNumber, &StepState)> {
        self.index.open.0.iter().filter_map(|call| Some((*call, self.step(*call)?)))
    }

    /// The steps about which an unwind may still have something to do, in the order of their completion; behind them those that
    /// are not settled.
    pub fn unsettled_steps(&self) -> impl DoubleEndedIterator<Item = (CallNumber, &StepState)> {
        self.index.unsettled.0.iter().filter_map(|(_, call)| Some((*call, self.step(*call)?)))
    }

    /// The attempts that have no recorded end, in the order of their calls.
    pub fn running(&self) -> impl Iterator<Item = (CallNumber, Phase)> {
        self.index.running.0.iter().filter_map(|call| Some((*call, self.step(*call)?.running()?)))
    }

    /// Whether there is an attempt that has no recorded end.
    pub fn is_attempting(&self) -> bool {
        !self.index.running.0.is_empty()
    }

    /// The waits that have not ended, in the order of their calls.
    pub fn open_waits(&self) -> impl Iterator<Item = (CallNumber, &WaitState)> {
        self.index.waits.0.iter().filter_map(|call| match self.calls.get(call.0 as usize) {
            Some(CallState::Wait(wait)) => Some((*call, &**wait)),
            _ => None,
        })
    }

    /// Whether an irreversible effect is there, or may be: then nothing is undone any more.
    pub fn past_pivot(&self) -> bool {
        !self.index.pivots.0.is_empty()
    }

    /// Whether calls of the run have been open at the same time.
    pub(crate) fn has_branched(&self) -> bool {
        self.index.has_branched
    }

    /// Whether the irreversible effect of another call than this is there.
    pub fn past_pivot_besides(&self, call: CallNumber) -> bool {
        self.index.pivots.0.iter().any(|pivot| *pivot != call)
    }

    /// Looks at one call again after an entry about it.
    pub(super) fn reindex(&mut self, call: CallNumber) {
        let index = &mut self.index;
        match self.calls.get(call.0 as usize) {
            Some(CallState::Step(step)) => {
                index.open.keep(call, step.status == StepStatus::Open);
                if step.settled.is_some() {
                    index.unsettled.keep((u64::MAX, call), false);
                }
                index.unsettled.keep((step.completed(), call), step.is_unsettled());
                index.running.keep(call, step.running().is_some());
                index.pivots.keep(call, step.pivot && (step.may_have_an_effect() || step.forward.running));
            }
            Some(CallState::Wait(wait)) => index.waits.keep(call, wait.ended.is_none()),
            Some(CallState::Value(value)) => index.undos.keep(call, value.settled().is_none()),
            None => {}
        }
    }

    /// The review that waits for a decision.
    pub fn open_review(&self) -> Option<&Review> {
        self.reviews.iter().find(|review| review.open)
    }

    /// Whether the run is over.
    pub fn ended(&self) -> Option<&End> {
        match &self.phase {
            RunPhase::Ended(end) => Some(end),
            _ => None,
        }
    }
}
