//! The entries of a journal. Append-only, typed, in the order in which they became durable.
//!
//! Instants are not in here: the store stamps each entry, and spans count from that stamp, so that no process's own clock is
//! ever stored (MailFathom#1989).

use super::amount::Amount;
use super::entry_fields::{By, Cause, ChildReport, Delay, End, Look, Parent, PauseCause, Phase, WaitKind};
use super::label::LabelValue;
use super::micros;
use super::review::{Action, Decision, Discrepancy, Reason};
use super::trace::TraceContext;
use crate::definition::Fingerprint;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// One entry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Entry {
    /// The run exists.
    Started {
        /// The saga's name.
        saga: String,
        /// Its version.
        version: u32,
        /// The fingerprint of its machine.
        fingerprint: Fingerprint,
        /// Whose it is; empty if no tenant was named.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        tenant: String,
        /// The parameters.
        inputs: Payload,
        /// How long forward work may go on.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        deadline: Option<Duration>,
        /// Whose child it is.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        parent: Option<Parent>,
    },
    /// A step is about to be sent for the first time: from here on its effect is possible.
    StepIntended {
        /// The call.
        call: CallNumber,
        /// The step's name.
        step: String,
        /// Its inputs.
        inputs: Payload,
        /// Calls whose evidence it needs.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        needs: Vec<CallNumber>,
        /// Calls whose evidence it consumes.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        consumes: Vec<CallNumber>,
        /// Whether it was declared irreversible.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pivot: bool,
        /// Whether its effect is written by the very commit that says that it is done.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        transactional: bool,
        /// Where it is a saga and no step: the run that begins with this entry, in the same commit.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        child: Option<RunId>,
        /// The key under which it was sent, where that was done before the run was in a store of ours.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        key: Option<String>,
        /// The worker that sends it, where that is another than made the attempt before.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        worker: Option<String>,
    },
    /// The step that was just intended, in the same commit, is not sent yet: it waits at its limit while later calls
    /// begin. `attempt_started` records its first attempt. Since journal format 4.
    StepQueued {
        /// The call.
        call: CallNumber,
    },
    /// A further attempt, a check or an undo is about to be sent.
    AttemptStarted {
        /// The call.
        call: CallNumber,
        /// What is attempted.
        phase: Phase,
        /// The attempt's number: 1 for the first of its phase.
        attempt: u32,
        /// The worker that makes it, where that is another than made the attempt before.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        worker: Option<String>,
    },
    /// An attempt ended without success.
    AttemptFailed {
        /// The call.
        call: CallNumber,
        /// What was attempted.
        phase: Phase,
        /// For people.
        report: FailureReport,
        /// The step's own error, where it returned one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        error: Option<Payload>,
        /// How long to wait before the next attempt, if there is one.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        again_in: Option<Duration>,
    },
    /// An attempt ended without success, and the other side said when to come back. It is none of those that a policy counts.
    AttemptDeferred {
        /// The call.
        call: CallNumber,
        /// What was attempted.
        phase: Phase,
        /// For people.
        report: FailureReport,
        /// The step's own error, where it returned one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        error: Option<Payload>,
        /// How long to wait before the next attempt.
        #[serde(with = "micros")]
        again_in: Duration,
    },
    /// The worker that made an attempt is gone: its outcome is unknown.
    AttemptLost {
        /// The call.
        call: CallNumber,
        /// What was attempted.
        phase: Phase,
    },
    /// A worker that was asked to stop gave an attempt up: its outcome is unknown, and it is not a failed attempt.
    AttemptInterrupted {
        /// The call.
        call: CallNumber,
        /// What was attempted.
        phase: Phase,
    },
    /// A check answered something else than "applied".
    Looked {
        /// The call.
        call: CallNumber,
        /// The answer.
        found: Look,
        /// When to look again, if at all.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        again_in: Option<Duration>,
    },
    /// The effect is confirmed.
    StepDone {
        /// The call.
        call: CallNumber,
        /// Its output.
        output: Payload,
        /// Who confirmed it.
        by: By,
    },
    /// The effect is known not to be there.
    StepFailed {
        /// The call.
        call: CallNumber,
        /// What the body is told.
        error: StepErrorRecord,
    },
    /// The effect, or the possibility of it, is neutralised.
    Undone {
        /// The call.
        call: CallNumber,
        /// Who confirmed it.
        by: By,
    },
    /// The effect stays, as declared.
    Kept {
        /// The call.
        call: CallNumber,
    },
    /// A child is asked, in the same commit, to undo what it did.
    ChildRecalled {
        /// The call.
        call: CallNumber,
    },
    /// A child said what became of it.
    ChildReported {
        /// The call.
        call: CallNumber,
        /// The number of its message in the run's inbox.
        item: u64,
        /// What it said.
        report: ChildReport,
    },
    /// The body returned its output. The run is a child, and is kept ready to be undone until its parent needs that no more.
    Held {
        /// The output.
        output: Payload,
    },
    /// The parent needs the run no more: it ends by itself.
    Released {
        /// The number of the message in the run's inbox.
        request: u64,
    },
    /// The body waits.
    WaitStarted {
        /// The call.
        call: CallNumber,
        /// For what, and for how long.
        wait: WaitKind,
    },
    /// A signal was delivered to the body.
    SignalReceived {
        /// The call.
        call: CallNumber,
        /// Its number in the run's inbox.
        signal: u64,
        /// The message.
        payload: Payload,
    },
    /// The time of a wait is over.
    WaitElapsed {
        /// The call.
        call: CallNumber,
    },
    /// A value was drawn for the body.
    ValueDrawn {
        /// The call.
        call: CallNumber,
        /// `now` or `new_uuid`.
        kind: String,
        /// The value.
        value: Payload,
    },
    /// A cancel was taken up.
    CancelTaken {
        /// Its number in the run's inbox.
        request: u64,
        /// Who asked.
        by: String,
        /// Why.
        reason: String,
    },
    /// From here on nothing goes forward: effects are undone.
    UnwindStarted {
        /// Why.
        cause: Cause,
    },
    /// A person is asked.
    ReviewOpened {
        /// Its number in the run: 1 for the first.
        review: u32,
        /// The call it is about.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        call: Option<CallNumber>,
        /// Why.
        reason: Reason,
        /// Who.
        owner: String,
        /// The last answer.
        last: FailureReport,
        /// What began it, where that was something else: the cause of the unwind.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        first: Option<FailureReport>,
        /// What may be done.
        actions: Vec<Action>,
    },
    /// A person decided.
    ReviewSettled {
        /// The review.
        review: u32,
        /// Its number in the run's inbox.
        request: u64,
        /// The decision.
        decision: Decision,
        /// Who.
        by: String,
        /// Why; for marks, the evidence.
        note: String,
    },
    /// A decision could not be carried out; the review stays open.
    DecisionRefused {
        /// The review.
        review: u32,
        /// Its number in the run's inbox.
        request: u64,
        /// Who asked.
        by: String,
        /// Why not.
        why: String,
    },
    /// The run is over.
    Ended {
        /// How.
        end: End,
    },
    /// The body begins later. Only as the second entry. Since journal format 2.
    StartDelayed {
        /// How much later.
        delay: Delay,
    },
    /// The run is a later turn of an endless saga. Only as the second entry. Since journal format 2.
    TurnBegan {
        /// Its number: 2 for the second turn.
        turn: u64,
        /// The run of the turn before.
        previous: RunId,
        /// The digest of the first turn's input. A payload, so that a codec encodes it.
        first_input: Payload,
    },
    /// The run has completed, and the next turn begins in the same commit. Since journal format 2.
    BeganAgain {
        /// The run of the next turn.
        next: RunId,
        /// Its parameters.
        inputs: Payload,
    },
    /// The body waits until an instant that it chose. Since journal format 2.
    WaitStartedUntil {
        /// The call.
        call: CallNumber,
        /// The name of the signal that ends the wait earlier; none in a sleep.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        signal: Option<String>,
        /// The instant.
        until: Timestamp,
    },
    /// One branch has decided a race. The waits of the others end here, and their steps are settled and undone. Since journal format 2.
    BranchesLost {
        /// The call that waits for that.
        call: CallNumber,
        /// All calls of the other branches.
        lost: Vec<CallNumber>,
    },
    /// Another run begins in the same commit, and goes on by itself. Since journal format 2.
    Detached {
        /// The call; none for the saga that follows an undo.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        call: Option<CallNumber>,
        /// The name of its saga.
        saga: String,
        /// The run.
        run: RunId,
        /// Its parameters.
        inputs: Payload,
    },
    /// The body shows a value to others, in place of the one before. Since journal format 2.
    StateShown {
        /// The call.
        call: CallNumber,
        /// The value.
        state: Payload,
    },
    /// The body answers a request. Since journal format 2.
    RequestAnswered {
        /// The call.
        call: CallNumber,
        /// The wait that received the request.
        request: CallNumber,
        /// The answer.
        answer: Payload,
    },
    /// Identifies the endless saga that this later turn belongs to. Only as the third entry. Since journal format 4.
    #[non_exhaustive]
    FirstTurn {
        /// The run of its first turn.
        run: RunId,
    },
    /// The run is a later turn, and shows the state of the turn before until it shows its own. Since journal format 4.
    StateCarriedOver {
        /// The value.
        state: Payload,
    },
    /// The run was given blobs that other runs wrote. Stores keep those runs while this one is open. Since journal
    /// format 4.
    UsesBlobs {
        /// The runs that wrote them.
        owners: Vec<RunId>,
    },
    /// The run has a label. Stores index these entries by their `step`. Since journal format 2.
    Labelled {
        /// The label's name.
        name: String,
        /// Its value. It is no payload: a codec does not encode it.
        value: LabelValue,
    },
    /// The spans of the run belong to this trace. Since journal format 2.
    Traced {
        /// The span that is their parent.
        context: TraceContext,
    },
    /// What the effect of the step that has just begun is worth. Since journal format 3.
    Valued {
        /// The call.
        call: CallNumber,
        /// The amount. It is no payload: a codec does not encode it.
        amount: Amount,
    },
    /// The other side has reported what became of an effect. Since journal format 3.
    EffectReported {
        /// The call.
        call: CallNumber,
        /// The number of the report in the run's inbox.
        item: u64,
        /// Whether the effect is there.
        applied: bool,
        /// Who passed the report on.
        by: String,
        /// How it contradicts the journal, if it does.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        contradicts: Option<Discrepancy>,
    },
    /// Nothing begins until the run is resumed, or begins to unwind. Since journal format 3.
    Paused {
        /// The number of the request in the run's inbox.
        item: u64,
        /// Who asked.
        by: String,
        /// Why.
        why: String,
    },
    /// The pause is over. Since journal format 3.
    Resumed {
        /// The number of the request in the run's inbox.
        item: u64,
        /// Who asked.
        by: String,
    },
    /// All calls from one on are undone, and the body then makes them again under new numbers. Since journal format 3.
    WentBack {
        /// The call that waits for the undos.
        call: CallNumber,
        /// The first call that is taken back.
        to: CallNumber,
        /// The number of the request in the run's inbox.
        item: u64,
        /// Who asked.
        by: String,
        /// Why.
        why: String,
    },
    /// A request in the inbox changes nothing about the run. Since journal format 3.
    Dismissed {
        /// Its number.
        item: u64,
        /// What it was, and why it changes nothing.
        why: String,
    },
    /// The run is paused for a cause that it shares with its family. Since journal format 4.
    #[non_exhaustive]
    PausedWithFamily {
        /// The number of the request in the run's inbox.
        item: u64,
        /// The cause, which identifies the pause.
        cause: PauseCause,
        /// The operator who paused a run, or the program that reported an effect.
        by: String,
        /// The reason, for people.
        why: String,
        /// The parent or child that passed the pause on.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<RunId>,
    },
    /// One pause is over. The run goes on if it has no other. Since journal format 4.
    #[non_exhaustive]
    PauseEnded {
        /// The number of the request in the run's inbox, if a request ended it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        item: Option<u64>,
        /// The cause, which identifies the pause.
        cause: PauseCause,
        /// Who or what ended it.
        by: String,
        /// The parent or child that passed the end on.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<RunId>,
    },
    /// Identifies the failure that was just reported, so that a repetition is recognised. Since journal format 4.
    #[non_exhaustive]
    FailureIdentified {
        /// The call that failed.
        call: CallNumber,
        /// The time of the failure, by the other side's clock.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<Timestamp>,
        /// The evidence in the report, such as the ID of an event.
        evidence: String,
    },
    /// Newer code gives the run a deadline, or an earlier one. Since journal format 4.
    #[non_exhaustive]
    DeadlineSet {
        /// The new deadline.
        until: Timestamp,
    },
}
