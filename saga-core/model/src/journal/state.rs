//! The state of a run, as derived from its journal.

use super::amount::Amount;
use super::breaker_wait::Delayed;
use super::call_failures::CallFailures;
use super::catch_up::CatchUp;
use super::entry_fields::{By, Cause, End, Holder, Look, Parent, PauseCause, Phase, WaitKind};
use super::handover_event::Handover;
use super::index_fields::Index;
use super::label::LabelValue;
use super::review::Review;
use super::rules_version::RulesVersion;
use super::run_context::RunContext;
use super::shared_inputs::LargePayloads;
use super::trace::TraceContext;
use crate::definition::Fingerprint;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::key::UsedForms;
use crate::payload::Payload;
use crate::run::{CallNumber, Priority, RunId, Timestamp};
use crate::sorted::Sorted;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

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
    pub(super) rare: Option<Box<Rare>>,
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

/// The state of one call of the body. The variants are boxed, because a run can have thousands of calls.
#[derive(Debug, Clone, PartialEq)]
pub enum CallState {
    /// A step or a child saga.
    Step(Box<StepState>),
    /// A sleep, or a wait for a signal.
    Wait(Box<WaitState>),
    /// Any other call, such as `now`.
    Value(Box<ValueState>),
}

impl CallState {
    /// Returns the approximate size in memory, in bytes.
    pub(crate) fn size(&self) -> usize {
        const OVERHEAD: usize = 256;
        let values = match self {
            CallState::Step(step) => step.inputs.bytes().len() + step.output().map_or(0, |output| output.bytes().len()),
            CallState::Wait(wait) => wait.ended.iter().flatten().map(|signal| signal.bytes().len()).sum(),
            CallState::Value(_) => 0,
        };
        OVERHEAD + values
    }

    /// Returns the sequence number of the entry that gave the call its result. Concurrent branches get their results in
    /// this order, both in the original execution and on replay.
    pub fn settled(&self) -> Option<u64> {
        match self {
            CallState::Step(step) => step.settled,
            CallState::Wait(wait) => wait.settled,
            CallState::Value(value) => value.settled(),
        }
    }
}

/// The state of a sleep, or of a wait for a signal.
#[derive(Debug, Clone, PartialEq)]
pub struct WaitState {
    /// The awaited event.
    pub kind: WaitKind,
    /// The time at which the wait elapses, if it has a limit.
    pub until: Option<Timestamp>,
    /// `None` while the wait is open, `Some(Some(signal))` after a signal, and `Some(None)` if it ended without one.
    pub ended: Option<Option<Payload>>,
    /// The sequence number of the entry that ended the wait.
    pub settled: Option<u64>,
}

/// The state of a call that is neither a step nor a wait, such as `now` or `undo`.
#[derive(Debug, Clone, PartialEq)]
pub struct ValueState {
    /// The kind of call, such as `now`, `new_uuid`, or `undo 3` for the undo of call 3.
    pub kind: String,
    /// The serialized result.
    pub value: Payload,
    /// The sequence number of the entry that settled the call; 0 while an undo is unfinished.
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
    /// A call that waits until the withdrawn steps of a race, an `undo_on_error!` block or a rewind are undone.
    Withdrawal,
    /// A placeholder for a call whose branch lost before the call started.
    NeverBegan,
    /// A call of `publish_state`.
    ShowState,
    /// The answer to the request that this wait received.
    Answer(CallNumber),
    /// The detached start of the saga with this name.
    DetachedStart(&'a str),
    /// A kind that this version does not know.
    Unknown(&'a str),
}

/// The state of a step, from its intent on.
#[derive(Debug, Clone, PartialEq)]
pub struct StepState {
    /// The step's name.
    pub step: String,
    /// The step's serialized inputs.
    pub inputs: Payload,
    /// Calls whose evidence it needs.
    pub needs: Vec<CallNumber>,
    /// Calls whose evidence it consumes.
    pub consumes: Vec<CallNumber>,
    /// Whether it is irreversible.
    pub pivot: bool,
    /// Whether the effect commits in the same transaction as `StepDone`. Such a step is never in doubt.
    pub transactional: bool,
    /// The state of the child, if the call is a child saga.
    pub child: Option<ChildState>,
    /// The idempotency key, if it was adopted from another system, has the step's position in a branch, or was renewed.
    pub key: Option<String>,
    /// The time of the intent or, for a step that was queued, of its first attempt.
    pub intended: Timestamp,
    /// The known status of the effect.
    pub status: StepStatus,
    /// The sequence number of the entry that recorded the step as applied or as failed.
    pub settled: Option<u64>,
    /// The attempts of the step itself.
    pub forward: Attempts,
    /// The checks since the last unknown outcome.
    pub check: Attempts,
    /// Attempts of the undo.
    pub undo: Attempts,
    /// The time of the last unknown outcome, or the end of a dead worker's lease if that is later. `None` if the
    /// outcome of every attempt is known.
    pub doubt: Option<Timestamp>,
    /// The first unknown outcome, for the review.
    pub first_unknown: Option<Box<FailureReport>>,
    /// Whether the undo is due although the outcome is unknown, because that is safe or an operator requested it.
    pub neutralise: bool,
    /// The call that consumed this step's evidence, and with it the obligation to undo the effect.
    pub consumed_by: Option<CallNumber>,
    /// The source that confirmed the undo, if the step was undone.
    pub undone: Option<By>,
    /// Whether the journal records that the effect stays.
    pub kept: bool,
}

/// A child, as its parent knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChildState {
    /// The ID of the child run.
    pub run: RunId,
    /// Whether the child was asked to undo its effects.
    pub recalled: bool,
    /// Whether the child has ended, by an unwind or by being abandoned, and will send no further report.
    pub gone: bool,
}

/// The known status of a step's effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StepStatus {
    /// The outcome is not known yet.
    Open,
    /// The effect was applied.
    Done {
        /// The step's serialized output.
        output: Payload,
        /// The source of the confirmation.
        by: By,
    },
    /// The effect was not applied.
    Failed {
        /// The error that the body receives.
        error: StepErrorRecord,
    },
}

/// The attempts of one phase of a call.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Attempts {
    /// The number of the last attempt that was started.
    pub started: u32,
    /// The number of failures that count against the retry policy's `times`. An operator's retry resets it.
    pub failed: u32,
    /// The number of consecutive lost attempts, used to detect a crash loop.
    pub lost: u32,
    /// Whether the last attempt has no recorded end.
    pub running: bool,
    /// The earliest time for the next attempt.
    pub again: Option<Timestamp>,
    /// The last failure and the step's own error. Boxed, because most calls have none.
    pub last: Option<Box<(FailureReport, Option<Payload>)>>,
    /// The last answer of a check.
    pub look: Option<Look>,
    /// The reason why another attempt is due, apart from the retry policy.
    pub urge: RetryCause,
}

/// The reason why an attempt is due, apart from the retry policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum RetryCause {
    /// Only the retry policy applies.
    #[default]
    None,
    /// The last attempt was lost or interrupted, which does not count as a failure.
    Repeat,
    /// A check found that the effect was not applied. The step is sent again when its retry policy allows that.
    Resend,
    /// An operator requested the attempt.
    Asked,
}

impl StepState {
    /// Returns the attempts of a phase.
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

    /// Returns the phase of the attempt that has no recorded end, if any.
    pub fn running(&self) -> Option<Phase> {
        [Phase::Forward, Phase::Check, Phase::Undo].into_iter().find(|phase| self.attempts(*phase).running)
    }

    /// Returns the output, if the effect is confirmed.
    pub fn output(&self) -> Option<&Payload> {
        match &self.status {
            StepStatus::Done { output, .. } => Some(output),
            _ => None,
        }
    }

    /// Returns the step's position in completion order. Open steps sort last, so an unwind handles them first.
    pub(crate) fn completed(&self) -> u64 {
        self.settled.unwrap_or(u64::MAX)
    }

    /// Returns whether the step has never been sent, because its first attempt waits for a permit.
    pub(crate) fn is_queued(&self) -> bool {
        self.status == StepStatus::Open && self.forward.started == 0 && self.child.is_none()
    }

    /// Returns whether an unwind may still have to handle this step. Unlike [`StepState::settled`], this is not only
    /// about the outcome: an applied step stays unsettled until it is undone, consumed or kept.
    #[doc(hidden)]
    pub fn is_unsettled(&self) -> bool {
        match self.status {
            StepStatus::Open => true,
            StepStatus::Done { .. } => self.undone.is_none() && self.consumed_by.is_none() && !self.kept,
            StepStatus::Failed { .. } => false,
        }
    }

    /// Returns whether the step is being undone, or was undone, while its outcome is unknown.
    #[doc(hidden)]
    pub fn is_being_neutralised(&self) -> bool {
        self.status == StepStatus::Open && (self.neutralise || self.undone.is_some())
    }

    /// Returns whether an effect may exist that is neither undone nor consumed.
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

/// A pause that has reached a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Pause {
    /// Identifies the pause in every run of the family.
    pub cause: PauseCause,
    pub(crate) by: String,
    pub(crate) why: String,
    pub(crate) since: Timestamp,
    /// The sequence number of the entry that ended it.
    pub ended: Option<u64>,
}

/// Identifies a consumed report: the call, the service's timestamp and the evidence.
type ReportId = (CallNumber, Option<Timestamp>, String);

/// State that few runs have. It is boxed to keep [`Run`] small.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct Rare {
    pub(super) pauses: Vec<Pause>,
    pub(super) catch_up: Option<Box<CatchUp>>,
    pub(super) trusted_claim: Option<usize>,
    /// The time of each `once` claim that no review has preceded.
    pub(super) unreviewed_claims: Vec<Timestamp>,
    /// The end of the latest lost period that was known when the run was started.
    pub(super) checked_loss: Option<Timestamp>,
    /// The number of entries that do not count against the journal limit.
    pub(super) retry_entries: u64,
    pub(super) limit_extensions: u64,
    pub(super) priority: Option<Priority>,
    pub(super) context: RunContext,
    pub(super) large_payloads: LargePayloads,
    /// The call and the number of renewals of each key with a position, by its digest.
    pub(super) positions: BTreeMap<u64, (CallNumber, u8)>,
    /// See [`Run::has_issued`].
    pub(super) issued: BTreeSet<uuid::Uuid>,
    /// The start time of the latest forward attempt, for the calls that have had more than one.
    pub(super) retries: BTreeMap<CallNumber, Timestamp>,
    pub(super) failures: BTreeMap<CallNumber, Box<CallFailures>>,
    /// The calls among `failures` that are not settled.
    pub(super) retried: Sorted<CallNumber>,
    pub(super) reported_failures: Vec<ReportId>,
    /// The steps that were undone while the run went forward, each with the run's next call number at that time.
    pub(super) undone: Vec<(CallNumber, CallNumber)>,
    /// The shown states that a rewind can restore, each with the call that replaced it.
    pub(super) replaced_states: Vec<(CallNumber, Option<Box<Payload>>)>,
    /// The ranges of rewound calls. The last call of each range is the rewind itself, which waits for the undos.
    pub(super) withdrawn: Vec<Range<u32>>,
    /// For each decided race: the first call that lost, and the call that recorded the loss.
    pub(super) races: Vec<(CallNumber, CallNumber)>,
    /// The start time of each undo attempt that may have taken effect, with the call that it undoes.
    pub(super) undos: Vec<(CallNumber, Timestamp)>,
    /// The calls whose key a review has warned about, each with the number of its `undos` at the latest warning.
    pub(super) key_warnings: BTreeMap<CallNumber, usize>,
    pub(super) postponements: Vec<Postponements>,
    pub(super) delayed: BTreeMap<CallNumber, Delayed>,
    pub(super) takeovers: Vec<Takeover>,
    /// The latest unanswered attempt of each step, and of each undo, that has had one. The flag is set for an undo.
    pub(super) unanswered: BTreeMap<(CallNumber, bool), UnansweredAttempt>,
    /// The steps whose check has found their request pending. Unlike `check.look`, this outlasts a retry of the step.
    pub(super) found_pending: BTreeSet<CallNumber>,
    /// The first turn of the endless saga that this later turn belongs to.
    pub(super) first_turn: Option<RunId>,
    /// The state that the previous turn published last.
    pub(super) carried_state: Option<Payload>,
    /// The other runs whose blobs this one was given.
    pub(super) blob_owners: BTreeSet<RunId>,
    /// The amounts of the effects, sorted by call.
    pub(super) amounts: Vec<(CallNumber, Amount)>,
    pub(super) leftovers: BTreeMap<CallNumber, Leftover>,
    /// The `no_undo` steps that returned an error although their effects may exist.
    pub(super) failed_in_doubt: BTreeSet<CallNumber>,
    pub(super) claims: BTreeMap<CallNumber, OnceClaim>,
    /// The calls whose claim has to be taken or released.
    pub(super) pending_claims: BTreeSet<CallNumber>,
    /// See [`Run::converted`]. The key has the name of the phase.
    pub(super) conversions: BTreeMap<(CallNumber, &'static str), ConvertedValues>,
    pub(super) converted_in_doubt: BTreeSet<CallNumber>,
    pub(super) handover: Option<Handover>,
    pub(super) checkpoints: BTreeMap<CallNumber, Payload>,
}

/// The values that an attempt received instead of the recorded ones. See the entry `values_converted`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ConvertedValues {
    pub(crate) digest: Option<Payload>,
    pub(crate) is_lossy: bool,
}

/// The claim of a call whose step declares `once`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OnceClaim {
    /// The name in `once(..)`.
    pub name: String,
    /// The digest of the tenant, the name and the value.
    pub key: String,
    pub(crate) remembered: Duration,
    /// How far the call has come with the claim.
    pub status: ClaimStatus,
}

/// The status of a [`OnceClaim`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the entries of the same names describe the variants")]
pub enum ClaimStatus {
    /// `released` is the holder whose claim an operator has released in favour of this call.
    Requested {
        released: Option<Holder>,
    },
    Taken,
    Denied {
        holder: Holder,
        in_progress: bool,
        can_unwind: bool,
    },
    Released,
}

/// An operator's decision about an effect that may not remain, although the body has succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Leftover {
    Undo,
    Keep,
}

/// An attempt that was lost before its worker's lease ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Takeover {
    pub(super) call: CallNumber,
    pub(super) phase: Phase,
    pub(super) lease_end: Timestamp,
}

/// An attempt whose outcome is unknown, so that its request may still be in progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct UnansweredAttempt {
    /// The last time at which the attempt is known to have run: its end or, if its worker was lost, its start.
    pub(super) last_seen: Timestamp,
    /// The time at which the journal recorded the unknown outcome.
    pub(super) recorded: Timestamp,
}

/// The delays that a remote service has requested for an undo or a check, since an operator last decided on the call.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Postponements {
    pub(super) call: CallNumber,
    pub(super) phase: Phase,
    pub(super) count: u32,
    /// The sum of all delays but the `latest`.
    pub(super) waited: Duration,
    pub(super) latest: Duration,
}

impl Run {
    pub(super) fn rare(&mut self) -> &mut Rare {
        self.rare.get_or_insert_default()
    }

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

    /// Returns the amount of a call's effect, if its step declares one.
    pub fn amount(&self, call: CallNumber) -> Option<&Amount> {
        let amounts = &self.rare.as_ref()?.amounts;
        amounts.binary_search_by_key(&call, |(call, _)| *call).ok().map(|index| &amounts[index].1)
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

    /// Returns how the run ended, or `None` if it is still open.
    pub fn ended(&self) -> Option<&End> {
        match &self.phase {
            RunPhase::Ended(end) => Some(end),
            _ => None,
        }
    }
}
