//! The kinds of journal entries. The table of transitions in `fold` lists them by subject.

use super::{
    Action, Amount, BreakerHold, BreakerPass, By, Cause, ChildReport, Decision, Delay, Discrepancy, End, HandoverEvent,
    Holder, LabelValue, Look, Parent, PauseCause, Phase, Reason, RecoveryEvent, SavedCheckpoint, TraceContext,
    WaitKind,
};
use crate::definition::Fingerprint;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::micros;
use crate::payload::Payload;
use crate::run::{CallNumber, Priority, RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// An entry in a run's journal.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Entry {
    /// The run was created. This is always the first entry.
    Started {
        /// The saga's name.
        saga: String,
        /// The saga's version.
        version: u32,
        /// The fingerprint of the saga's definition.
        fingerprint: Fingerprint,
        /// The tenant; empty if there is none.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        tenant: String,
        /// The serialized parameters.
        inputs: Payload,
        /// The time limit for forward work.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        deadline: Option<Duration>,
        /// The parent, if the run is a child.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        parent: Option<Parent>,
    },
    /// A step is about to be sent for the first time. From here on, its effect may exist.
    StepIntended {
        /// The call number of the step.
        call: CallNumber,
        /// The step's name.
        step: String,
        /// The step's serialized inputs.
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
        /// Whether the effect commits in the same transaction as `StepDone`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        transactional: bool,
        /// If the call is a child saga: the run that starts in the same commit.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        child: Option<RunId>,
        /// The idempotency key, unless the call number determines it. Either `Engine::adopt` imported the step, or its
        /// key has its position in a branch. The latter since journal format 13.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "super::stored_key")]
        key: Option<String>,
        /// The worker, if it differs from that of the previous attempt.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        worker: Option<String>,
    },
    /// The step waits for a permit or a claim, but later calls may start. This entry follows the step's intent
    /// in the same commit, and `attempt_started` later records the first attempt. Since journal format 4.
    StepQueued {
        /// The call number of the step.
        call: CallNumber,
    },
    /// A retry, a check or an undo is about to be sent.
    AttemptStarted {
        /// The call number of the step.
        call: CallNumber,
        /// The phase that the attempt belongs to.
        phase: Phase,
        /// The attempt's number: 1 for the first of its phase.
        attempt: u32,
        /// The worker, if it differs from that of the previous attempt.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        worker: Option<String>,
    },
    /// An attempt failed.
    AttemptFailed {
        /// The call number of the step.
        call: CallNumber,
        /// The phase that the attempt belongs to.
        phase: Phase,
        /// The failure, as operators see it.
        report: FailureReport,
        /// The step's own error, if it returned one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        error: Option<Payload>,
        /// The delay before the next attempt, if there is one.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        again_in: Option<Duration>,
    },
    /// An attempt failed, but does not count against the retry policy. Either the remote service specified when to
    /// retry, or the blob store failed.
    AttemptDeferred {
        /// The call number of the step.
        call: CallNumber,
        /// The phase that the attempt belongs to.
        phase: Phase,
        /// The failure, as operators see it.
        report: FailureReport,
        /// The step's own error, if it returned one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        error: Option<Payload>,
        /// The delay before the next attempt.
        #[serde(with = "micros")]
        again_in: Duration,
    },
    /// The worker was lost during an attempt, so the outcome is unknown.
    AttemptLost {
        /// The call number of the step.
        call: CallNumber,
        /// The phase that the attempt belongs to.
        phase: Phase,
    },
    /// The attempt's worker died, and the run was taken over before its lease had ended. This entry follows
    /// `attempt_lost` in the same commit. Since journal format 5.
    TakenOver {
        /// The call number of the step.
        call: CallNumber,
        /// The phase that the attempt belongs to.
        phase: Phase,
        /// When the lease would have ended. Until then, the attempt's request may still arrive.
        lease_end: Timestamp,
    },
    /// A worker dropped an attempt to shut down. The outcome is unknown, and the attempt does not count as failed.
    AttemptInterrupted {
        /// The call number of the step.
        call: CallNumber,
        /// The phase that the attempt belongs to.
        phase: Phase,
    },
    /// A check returned something other than "applied".
    Looked {
        /// The call number of the step.
        call: CallNumber,
        /// The result of the check.
        found: Look,
        /// The delay before the next check, if there is one.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        again_in: Option<Duration>,
    },
    /// The effect is confirmed.
    StepDone {
        /// The call number of the step.
        call: CallNumber,
        /// The step's serialized output.
        output: Payload,
        /// The source of the confirmation.
        by: By,
    },
    /// The effect is known not to exist.
    StepFailed {
        /// The call number of the step.
        call: CallNumber,
        /// The error that the body receives.
        error: StepErrorRecord,
    },
    /// An operator has skipped the step that has just failed, so the body gets no error. Since journal format 17.
    StepSkipped(CallNumber),
    /// A confirmed or possible effect was undone.
    Undone {
        /// The call number of the step.
        call: CallNumber,
        /// The source of the confirmation.
        by: By,
    },
    /// The effect is not undone, because its step declares that it may stay.
    Kept {
        /// The call number of the step.
        call: CallNumber,
    },
    /// The run asks a child to undo its effects. The request reaches the child's inbox in the same commit.
    ChildRecalled {
        /// The call that started the child.
        call: CallNumber,
    },
    /// A child reported its outcome.
    ChildReported {
        /// The call that started the child.
        call: CallNumber,
        /// The number of its message in the run's inbox.
        item: u64,
        /// The child's outcome.
        report: ChildReport,
    },
    /// The body of a child returned. The run stays open, so that its parent can undo it, until it is released.
    Held {
        /// The body's serialized output.
        output: Payload,
    },
    /// The parent will no longer undo this run, so the run may end.
    Released {
        /// The number of the message in the run's inbox.
        request: u64,
    },
    /// The body started a wait.
    WaitStarted {
        /// The call number of the wait.
        call: CallNumber,
        /// The awaited event, and the time limit.
        wait: WaitKind,
    },
    /// A signal was delivered to the body.
    SignalReceived {
        /// The call number of the wait.
        call: CallNumber,
        /// The number of the signal in the run's inbox.
        signal: u64,
        /// The serialized signal.
        payload: Payload,
    },
    /// A sleep ended, or a wait for a signal timed out.
    WaitElapsed {
        /// The call number of the wait.
        call: CallNumber,
    },
    /// The body made a call that is neither a step nor a wait, such as `now`.
    ValueDrawn {
        /// The number of the call.
        call: CallNumber,
        /// The kind of call, such as `now` or `new_uuid`.
        kind: String,
        /// The serialized result.
        value: Payload,
    },
    /// A cancel was consumed from the inbox.
    CancelTaken {
        /// The number of the cancel in the run's inbox.
        request: u64,
        /// The caller who cancelled.
        by: String,
        /// The caller's reason.
        reason: String,
    },
    /// Forward work stops, and the run starts to undo its effects.
    UnwindStarted {
        /// The event that stopped forward work.
        cause: Cause,
    },
    /// A blocking review was opened.
    ReviewOpened {
        /// The number of the review within the run, starting at 1.
        review: u32,
        /// The call that the review is about, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        call: Option<CallNumber>,
        /// The reason for the review.
        reason: Reason,
        /// The team or person that has to decide.
        owner: String,
        /// The most recent failure.
        last: FailureReport,
        /// The original failure or the cause of the unwind, if it differs from `last`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        first: Option<FailureReport>,
        /// The actions that the review offers.
        actions: Vec<Action>,
    },
    /// An operator's decision was applied.
    ReviewSettled {
        /// The number of the review.
        review: u32,
        /// The number of the decision in the run's inbox.
        request: u64,
        /// The chosen action and its arguments.
        decision: Decision,
        /// The operator who decided.
        by: String,
        /// The operator's reason. For a decision that marks an outcome, this is the evidence.
        note: String,
    },
    /// A decision could not be carried out; the review stays open.
    DecisionRefused {
        /// The number of the review.
        review: u32,
        /// The number of the decision in the run's inbox.
        request: u64,
        /// The operator who decided.
        by: String,
        /// The reason for the refusal.
        why: String,
    },
    /// The run ended.
    Ended {
        /// The final outcome.
        end: End,
    },
    /// The start of the body is delayed. Only valid as the second entry. Since journal format 2.
    StartDelayed {
        /// The length or the end of the delay.
        delay: Delay,
    },
    /// The run is a later turn of an endless saga. Only valid as the second entry. Since journal format 2.
    TurnBegan {
        /// The number of the turn: 2 for the second.
        turn: u64,
        /// The run of the previous turn.
        previous: RunId,
        /// The digest of the first turn's input. It is stored as a payload, so that a codec encodes it.
        first_input: Payload,
    },
    /// The run has completed, and the next turn starts in the same commit. Since journal format 2.
    BeganAgain {
        /// The run of the next turn.
        next: RunId,
        /// The serialized parameters of the next turn.
        inputs: Payload,
    },
    /// The body started a wait that ends at a given time. Since journal format 2.
    WaitStartedUntil {
        /// The call number of the wait.
        call: CallNumber,
        /// The name of the signal that ends the wait early; `None` for a sleep.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        signal: Option<String>,
        /// The time at which the wait elapses.
        until: Timestamp,
    },
    /// Calls are withdrawn, because their branches lost a race or their `undo_on_error!` block failed. Their waits end,
    /// and their effects are undone. Since journal format 2.
    BranchesLost {
        /// The call that waits for the undos.
        call: CallNumber,
        /// All calls of the losing branches.
        lost: Vec<CallNumber>,
    },
    /// An independent run starts in the same commit. Since journal format 2.
    Detached {
        /// The call that starts the run; `None` for the `after_undo` saga, which starts after an unwind.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        call: Option<CallNumber>,
        /// The name of its saga.
        saga: String,
        /// The ID of the new run.
        run: RunId,
        /// Its serialized parameters.
        inputs: Payload,
    },
    /// The body published a state, replacing the previous one. Since journal format 2.
    StateShown {
        /// The number of the `publish_state` call.
        call: CallNumber,
        /// The serialized state.
        state: Payload,
    },
    /// The body answers a request. Since journal format 2.
    RequestAnswered {
        /// The number of the call that answers.
        call: CallNumber,
        /// The wait that received the request.
        request: CallNumber,
        /// The serialized answer.
        answer: Payload,
    },
    /// Names the first turn of this endless saga. Only valid as the third entry. Since journal format 4.
    #[non_exhaustive]
    FirstTurn {
        /// The run of its first turn.
        run: RunId,
    },
    /// The previous turn's state, which this turn shows until it publishes its own. Since journal format 4.
    StateCarriedOver {
        /// The serialized state.
        state: Payload,
    },
    /// The run was given blobs of other runs, which stores keep while this one is open. Since journal format 4.
    UsesBlobs {
        /// The runs that wrote them.
        owners: Vec<RunId>,
    },
    /// The run has a label. Stores index the label in the `step` column of the entry's row. Since journal format 2.
    Labelled {
        /// The label's name.
        name: String,
        /// The label's value. It is not a payload, so a codec does not encode it.
        value: LabelValue,
    },
    /// The run has a priority. Only valid before the first call. Since journal format 10.
    #[non_exhaustive]
    Prioritized {
        /// The priority. Stores also get its name in the `step` column of the entry's row.
        priority: Priority,
    },
    /// The spans of the run belong to this trace. Since journal format 2.
    Traced {
        /// The parent of the run's spans.
        context: TraceContext,
    },
    /// The step that has just started has this amount, computed by its `amount(..)`. Since journal format 3.
    Valued {
        /// The call number of the step.
        call: CallNumber,
        /// The amount. It is not a payload, so a codec does not encode it.
        amount: Amount,
    },
    /// A remote service reported the outcome of an effect. Since journal format 3.
    EffectReported {
        /// The call number of the step.
        call: CallNumber,
        /// The number of the report in the run's inbox.
        item: u64,
        /// Whether the effect exists, according to the report.
        applied: bool,
        /// The operator or program that forwarded the report.
        by: String,
        /// How it contradicts the journal, if it does.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        contradicts: Option<Discrepancy>,
    },
    /// An operator paused the run. Nothing starts until it is resumed or starts to unwind. Since journal format 3.
    Paused {
        /// The number of the request in the run's inbox.
        item: u64,
        /// The operator who paused the run.
        by: String,
        /// The operator's reason.
        why: String,
    },
    /// An operator resumed the run. Since journal format 3.
    Resumed {
        /// The number of the request in the run's inbox.
        item: u64,
        /// The operator who resumed the run.
        by: String,
    },
    /// A rewind undoes all calls from `to` on, and the body repeats them under new numbers. Since journal format 3.
    WentBack {
        /// The call that waits for the undos.
        call: CallNumber,
        /// The first call to undo.
        to: CallNumber,
        /// The number of the request in the run's inbox.
        item: u64,
        /// The operator who requested the rewind.
        by: String,
        /// The operator's reason.
        why: String,
    },
    /// An operator ended a backoff. It is stored as `dismissed`, which older workers read. Since journal format 12.
    #[non_exhaustive]
    #[allow(missing_docs, reason = "the fields are those of `AttemptFailed` and `Resumed`")]
    BackoffEnded { call: CallNumber, phase: Phase, item: u64, by: String },
    /// An inbox item was consumed without any effect on the run. Since journal format 3.
    Dismissed {
        /// The number of the item in the run's inbox.
        item: u64,
        /// A description of the item, and of why it had no effect.
        why: String,
    },
    /// An operator's signal was discarded, because the body cannot deserialize it. Since journal format 6.
    #[non_exhaustive]
    SignalDiscarded {
        /// The number of the item in the run's inbox.
        item: u64,
        /// The name of the signal.
        signal: String,
        /// The operator who sent it.
        by: String,
        /// The time when it was sent.
        sent: Timestamp,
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
        /// The reason, as operators see it.
        why: String,
        /// The parent or child that forwarded the pause.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<RunId>,
    },
    /// One pause ended. The run continues if it has no other. Since journal format 4.
    #[non_exhaustive]
    PauseEnded {
        /// The number of the request in the run's inbox, if a request ended it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        item: Option<u64>,
        /// The cause, which identifies the pause.
        cause: PauseCause,
        /// The operator or event that ended the pause.
        by: String,
        /// The parent or child that forwarded the end.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<RunId>,
    },
    /// Identifies the failure that was just reported, so that a duplicate is recognised. Since journal format 4.
    #[non_exhaustive]
    FailureIdentified {
        /// The call that failed.
        call: CallNumber,
        /// The time of the failure, by the remote service's clock.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<Timestamp>,
        /// The evidence in the report, such as the ID of an event.
        evidence: String,
    },
    /// The step is sent under a new key from now on, because the remote service may have stored its error under the
    /// old one. Since journal format 7.
    #[non_exhaustive]
    #[allow(missing_docs, reason = "`call` is the call number of the step")]
    KeyRenewed { call: CallNumber },
    /// The step declares `once`, and is not sent until it has the claim on its business key. Since journal format 8.
    #[non_exhaustive]
    ClaimRequested {
        /// The call number of the step.
        call: CallNumber,
        /// The name in `once(..)`.
        name: String,
        /// The digest of the tenant, the name and the value.
        key: String,
        /// The time for which the claim lasts even if the run is purged.
        #[serde(with = "micros")]
        remembered: Duration,
        /// Whether the body has made the call with `or_duplicate`. Since journal format 17.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        handles_duplicate: bool,
    },
    /// The call holds its `once` claim. Since journal format 8.
    #[non_exhaustive]
    #[allow(missing_docs, reason = "`call` is the call number of the step")]
    ClaimTaken { call: CallNumber },
    /// Another call holds the `once` claim. Since journal format 8.
    #[non_exhaustive]
    ClaimDenied {
        /// The call number of the step.
        call: CallNumber,
        /// The other call.
        holder: Holder,
        /// Whether the holder's step or undo is unfinished, so that it may still send a request.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        in_progress: bool,
        /// Whether the holder's run may still undo the effect.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        can_unwind: bool,
    },
    /// The holder's effect is final, and the body gets that answer. `StepFailed` follows. Since journal format 17.
    #[non_exhaustive]
    #[allow(missing_docs, reason = "the fields are those of `ClaimDenied`")]
    DuplicateFound { call: CallNumber, holder: Holder },
    /// The effect does not exist, and the call has given up its `once` claim. Since journal format 8.
    #[non_exhaustive]
    #[allow(missing_docs, reason = "`call` is the call number of the step")]
    ClaimReleased { call: CallNumber },
    /// From the attempt that has just started on, changed types read other values from the call's recorded inputs,
    /// evidence or output. Since journal format 9.
    #[non_exhaustive]
    ValuesConverted {
        /// The call number of the step.
        call: CallNumber,
        /// The phase that the attempt belongs to.
        phase: Phase,
        /// Identifies the values; `None` if they are the recorded ones. It is a payload, so a codec encodes it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        digest: Option<Payload>,
        /// Whether the difference matters: more than names and empty fields, or for a check, a value that its step
        /// lacked.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_lossy: bool,
    },
    /// An attempt is due, but its circuit breaker is not closed. Since journal format 12.
    BreakerAwaited(BreakerHold),
    /// A circuit breaker lets waiting calls through. Since journal format 12.
    BreakerPassed(BreakerPass),
    /// The call has waited too long at its breaker. The next review may close by itself. Since journal format 17.
    BreakerOverdue(CallNumber),
    /// Newer code gives the run a deadline, or shortens its deadline. Since journal format 4.
    #[non_exhaustive]
    #[allow(missing_docs, reason = "`until` is the new deadline")]
    DeadlineSet { until: Timestamp },
    /// The run recovers from a loss of commits. Since journal format 14.
    Recovery(RecoveryEvent),
    /// The run looks for a worker that can read its values in full. Since journal format 17.
    Handover(HandoverEvent),
    /// The run's context, as a JSON object of strings. Only valid before the first call. Since journal format 17.
    ContextSet(Payload),
    /// The running attempt has saved a checkpoint. The end of the attempt follows. Since journal format 17.
    CheckpointSaved(SavedCheckpoint),
    /// The failure just recorded is the application's, although the engine reserves its code. Since journal format 17.
    #[non_exhaustive]
    #[allow(missing_docs, reason = "the fields are those of `AttemptFailed`")]
    OwnCodeUsed { call: CallNumber, phase: Phase },
}
