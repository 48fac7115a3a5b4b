//! What writing a journal entry does, as far as the gates are concerned.

use crate::decide::values::step_types::CallValues;
use crate::journal::{Cause, Decision, End, Entry, Phase};
use crate::payload::Payload;
use crate::run::CallNumber;

/// The role of an entry.
#[derive(Clone, Copy)]
pub(super) enum Role<'a> {
    /// Makes a new call of a step or of a child saga.
    CallsStep { values: CallValues<'a>, is_child: bool },
    /// Makes a new call that has no effect outside the run, such as a sleep or `now`.
    CallsBuiltIn,
    /// Sends a retry, a check or an undo, or the first attempt of a step that was queued.
    StartsAttempt { call: CallNumber, phase: Phase },
    /// Starts an independent run. The body has asked for that, unless it is the `after_undo` saga.
    StartsDetachedRun { saga: &'a str, inputs: &'a Payload, is_call: bool },
    /// Ends this turn of an endless saga, and starts the next one.
    StartsNextTurn { inputs: &'a Payload },
    /// Asks a child to undo its effects.
    RecallsChild,
    /// Makes a new call that withdraws the losers of a race, or the calls of a failed `undo_on_error!` block.
    WithdrawsCalls,
    /// Makes a new call that undoes earlier ones for an operator's rewind.
    Rewinds,
    /// Ends a sleep, or times out a wait for a signal.
    TimesOut,
    /// Gives a signal to the body.
    DeliversSignal { call: CallNumber, payload: &'a Payload },
    /// Gives the body an output that a person has entered in a review.
    EntersOutput { review: u32, output: &'a Payload },
    /// Stops forward work.
    StartsUnwind(&'a Cause),
    /// Reports to the parent that this child has completed. The child stays open, so that it can still be undone.
    Holds,
    /// Ends the run.
    Ends(&'a End),
    /// Records a fact or a request, or opens a review. It starts nothing.
    Records,
}

impl Role<'_> {
    /// Classifies an entry. Choose `Records` for a new kind only if no gate may ever need to hold it back.
    pub(super) fn of(entry: &Entry) -> Role<'_> {
        match entry {
            Entry::StepIntended { call, step, inputs, needs, consumes, child, .. } => Role::CallsStep {
                values: CallValues { call: *call, step, inputs, evidence: [needs, consumes] },
                is_child: child.is_some(),
            },
            Entry::WaitStarted { .. }
            | Entry::WaitStartedUntil { .. }
            | Entry::ValueDrawn { .. }
            | Entry::StateShown { .. }
            | Entry::RequestAnswered { .. } => Role::CallsBuiltIn,
            Entry::AttemptStarted { call, phase, .. } => Role::StartsAttempt { call: *call, phase: *phase },
            Entry::Detached { call, saga, inputs, .. } => {
                Role::StartsDetachedRun { saga, inputs, is_call: call.is_some() }
            }
            Entry::BeganAgain { inputs, .. } => Role::StartsNextTurn { inputs },
            Entry::ChildRecalled { .. } => Role::RecallsChild,
            Entry::BranchesLost { .. } => Role::WithdrawsCalls,
            Entry::WentBack { .. } => Role::Rewinds,
            Entry::WaitElapsed { .. } => Role::TimesOut,
            Entry::SignalReceived { call, payload, .. } => Role::DeliversSignal { call: *call, payload },
            Entry::ReviewSettled { review, decision: Decision::MarkApplied { output }, .. } => {
                Role::EntersOutput { review: *review, output }
            }
            Entry::UnwindStarted { cause } => Role::StartsUnwind(cause),
            Entry::Held { .. } => Role::Holds,
            Entry::Ended { end } => Role::Ends(end),

            // Facts about the run.
            Entry::Started { .. }
            | Entry::StartDelayed { .. }
            | Entry::TurnBegan { .. }
            | Entry::FirstTurn { .. }
            | Entry::StateCarriedOver { .. }
            | Entry::UsesBlobs { .. }
            | Entry::Labelled { .. }
            | Entry::Prioritized { .. }
            | Entry::Traced { .. }
            | Entry::ContextSet(_)
            | Entry::DeadlineSet { .. }
            | Entry::Recovery(_)
            | Entry::Handover(_) => Role::Records,

            // The results of attempts and of calls.
            Entry::AttemptFailed { .. }
            | Entry::AttemptDeferred { .. }
            | Entry::AttemptLost { .. }
            | Entry::AttemptInterrupted { .. }
            | Entry::TakenOver { .. }
            | Entry::Looked { .. }
            | Entry::CheckpointSaved(_)
            | Entry::OwnCodeUsed { .. }
            | Entry::StepDone { .. }
            | Entry::StepFailed { .. }
            | Entry::StepSkipped(_)
            | Entry::Undone { .. }
            | Entry::Kept { .. }
            | Entry::ChildReported { .. } => Role::Records,

            // Details of a call. The attempt that they lead to has an entry of its own.
            Entry::StepQueued { .. }
            | Entry::Valued { .. }
            | Entry::ValuesConverted { .. }
            | Entry::KeyRenewed { .. }
            | Entry::ClaimRequested { .. }
            | Entry::ClaimTaken { .. }
            | Entry::ClaimDenied { .. }
            | Entry::DuplicateFound { .. }
            | Entry::ClaimReleased { .. }
            | Entry::BreakerAwaited(_)
            | Entry::BreakerOverdue(_)
            | Entry::BreakerPassed(_) => Role::Records,

            // Reviews, and the items of the inbox.
            Entry::ReviewOpened { .. }
            | Entry::ReviewSettled { .. }
            | Entry::DecisionRefused { .. }
            | Entry::CancelTaken { .. }
            | Entry::Released { .. }
            | Entry::EffectReported { .. }
            | Entry::FailureIdentified { .. }
            | Entry::Paused { .. }
            | Entry::PausedWithFamily { .. }
            | Entry::PauseEnded { .. }
            | Entry::Resumed { .. }
            | Entry::BackoffEnded { .. }
            | Entry::Dismissed { .. }
            | Entry::SignalDiscarded { .. } => Role::Records,
        }
    }
}
