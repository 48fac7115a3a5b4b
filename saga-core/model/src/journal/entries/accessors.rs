//! Accessors and constructors of [`Entry`]. Exhaustive matches belong here, because other crates must use a wildcard.

use super::{Entry, PauseCause, RecoveryEvent, RunContext};
use crate::payload::Payload;
use crate::run::{CallNumber, Priority, RunId};

impl Entry {
    /// Returns the stored name of the entry's kind.
    pub fn kind(&self) -> &'static str {
        match self {
            Entry::Started { .. } => "started",
            Entry::StepIntended { .. } => "step_intended",
            Entry::StepQueued { .. } => "step_queued",
            Entry::BreakerAwaited(_) => "breaker_awaited",
            Entry::BreakerPassed(_) => "breaker_passed",
            Entry::BreakerOverdue(_) => "breaker_overdue",
            Entry::AttemptStarted { .. } => "attempt_started",
            // Both share a kind, so that workers of an earlier release can read the entry.
            Entry::AttemptFailed { .. } | Entry::AttemptDeferred { .. } => "attempt_failed",
            Entry::AttemptLost { .. } => "attempt_lost",
            Entry::TakenOver { .. } => "taken_over",
            Entry::AttemptInterrupted { .. } => "attempt_interrupted",
            Entry::Looked { .. } => "looked",
            Entry::StepDone { .. } => "step_done",
            Entry::StepFailed { .. } => "step_failed",
            Entry::StepSkipped(_) => "step_skipped",
            Entry::Undone { .. } => "undone",
            Entry::Kept { .. } => "kept",
            Entry::ChildRecalled { .. } => "child_recalled",
            Entry::ChildReported { .. } => "child_reported",
            Entry::Held { .. } => "held",
            Entry::Released { .. } => "released",
            Entry::WaitStarted { .. } => "wait_started",
            Entry::SignalReceived { .. } => "signal_received",
            Entry::WaitElapsed { .. } => "wait_elapsed",
            Entry::ValueDrawn { .. } => "value_drawn",
            Entry::CancelTaken { .. } => "cancel_taken",
            Entry::UnwindStarted { .. } => "unwind_started",
            Entry::ReviewOpened { .. } => "review_opened",
            Entry::ReviewSettled { .. } => "review_settled",
            Entry::DecisionRefused { .. } => "decision_refused",
            Entry::Ended { .. } => "ended",
            Entry::StartDelayed { .. } => "start_delayed",
            Entry::TurnBegan { .. } => "turn_began",
            Entry::BeganAgain { .. } => "began_again",
            Entry::WaitStartedUntil { .. } => "wait_started_until",
            Entry::BranchesLost { .. } => "branches_lost",
            Entry::Detached { .. } => "detached",
            Entry::StateShown { .. } => "state_shown",
            Entry::RequestAnswered { .. } => "request_answered",
            Entry::FirstTurn { .. } => "first_turn",
            Entry::StateCarriedOver { .. } => "state_carried_over",
            Entry::UsesBlobs { .. } => "uses_blobs",
            Entry::Labelled { .. } => "labelled",
            Entry::Prioritized { .. } => "prioritized",
            Entry::Traced { .. } => "traced",
            Entry::Valued { .. } => "valued",
            Entry::EffectReported { .. } => "effect_reported",
            Entry::Paused { .. } => "paused",
            Entry::Resumed { .. } => "resumed",
            Entry::WentBack { .. } => "went_back",
            Entry::Dismissed { .. } | Entry::BackoffEnded { .. } => "dismissed",
            Entry::SignalDiscarded { .. } => "signal_discarded",
            Entry::PausedWithFamily { .. } => "paused_with_family",
            Entry::PauseEnded { .. } => "pause_ended",
            Entry::FailureIdentified { .. } => "failure_identified",
            Entry::KeyRenewed { .. } => "key_renewed",
            Entry::ValuesConverted { .. } => "values_converted",
            Entry::ClaimRequested { .. } => "claim_requested",
            Entry::ClaimTaken { .. } => "claim_taken",
            Entry::ClaimDenied { .. } => "claim_denied",
            Entry::DuplicateFound { .. } => "duplicate_found",
            Entry::ClaimReleased { .. } => "claim_released",
            Entry::DeadlineSet { .. } => "deadline_set",
            Entry::Recovery(_) => "recovery",
            Entry::Handover(_) => "handover",
            Entry::ContextSet(_) => "context_set",
            Entry::CheckpointSaved(_) => "checkpoint_saved",
            Entry::OwnCodeUsed { .. } => "own_code_used",
        }
    }

    /// Returns the worker that makes the attempt, if the entry names one.
    pub fn worker(&self) -> Option<&str> {
        match self {
            Entry::StepIntended { worker, .. } | Entry::AttemptStarted { worker, .. } => worker.as_deref(),
            _ => None,
        }
    }

    /// Returns the call that the entry refers to, if any.
    pub fn call(&self) -> Option<CallNumber> {
        match self {
            Entry::StepIntended { call, .. }
            | Entry::StepQueued { call }
            | Entry::AttemptStarted { call, .. }
            | Entry::AttemptFailed { call, .. }
            | Entry::AttemptDeferred { call, .. }
            | Entry::AttemptLost { call, .. }
            | Entry::TakenOver { call, .. }
            | Entry::AttemptInterrupted { call, .. }
            | Entry::Looked { call, .. }
            | Entry::BackoffEnded { call, .. }
            | Entry::StepDone { call, .. }
            | Entry::StepFailed { call, .. }
            | Entry::StepSkipped(call)
            | Entry::Undone { call, .. }
            | Entry::Kept { call }
            | Entry::KeyRenewed { call }
            | Entry::ValuesConverted { call, .. }
            | Entry::ClaimRequested { call, .. }
            | Entry::ClaimTaken { call }
            | Entry::ClaimDenied { call, .. }
            | Entry::DuplicateFound { call, .. }
            | Entry::ClaimReleased { call }
            | Entry::ChildRecalled { call }
            | Entry::ChildReported { call, .. }
            | Entry::WaitStarted { call, .. }
            | Entry::WaitStartedUntil { call, .. }
            | Entry::BranchesLost { call, .. }
            | Entry::WentBack { call, .. }
            | Entry::Valued { call, .. }
            | Entry::EffectReported { call, .. }
            | Entry::FailureIdentified { call, .. }
            | Entry::OwnCodeUsed { call, .. }
            | Entry::StateShown { call, .. }
            | Entry::RequestAnswered { call, .. }
            | Entry::SignalReceived { call, .. }
            | Entry::WaitElapsed { call }
            | Entry::ValueDrawn { call, .. } => Some(*call),
            Entry::BreakerAwaited(hold) => Some(hold.call),
            Entry::BreakerOverdue(call) => Some(*call),
            Entry::CheckpointSaved(saved) => Some(saved.call),
            Entry::Recovery(event) => event.call(),
            Entry::BreakerPassed(pass) => pass.calls.first().copied(),
            Entry::ReviewOpened { call, .. } | Entry::Detached { call, .. } => *call,
            _ => None,
        }
    }

    /// Returns the number of the inbox item that this entry consumes, if any.
    // No wildcard: an item that is not reported as consumed would be delivered again.
    #[doc(hidden)]
    pub fn inbox_item(&self) -> Option<u64> {
        match self {
            Entry::SignalReceived { signal: item, .. }
            | Entry::ChildReported { item, .. }
            | Entry::Recovery(
                RecoveryEvent::ChildCaughtUp { item, .. } | RecoveryEvent::ChildHasSameOutcome { item, .. },
            )
            | Entry::EffectReported { item, .. }
            | Entry::Paused { item, .. }
            | Entry::Resumed { item, .. }
            | Entry::BackoffEnded { item, .. }
            | Entry::PausedWithFamily { item, .. }
            | Entry::WentBack { item, .. }
            | Entry::Dismissed { item, .. }
            | Entry::SignalDiscarded { item, .. }
            | Entry::CancelTaken { request: item, .. }
            | Entry::Released { request: item }
            | Entry::ReviewSettled { request: item, .. }
            | Entry::DecisionRefused { request: item, .. } => Some(*item),
            Entry::PauseEnded { item, .. } => *item,
            Entry::BreakerPassed(pass) => Some(pass.item),
            Entry::Started { .. }
            | Entry::FailureIdentified { .. }
            | Entry::DeadlineSet { .. }
            | Entry::Recovery(_)
            | Entry::Handover(_)
            | Entry::ContextSet(_)
            | Entry::CheckpointSaved(_)
            | Entry::OwnCodeUsed { .. }
            | Entry::StepIntended { .. }
            | Entry::StepQueued { .. }
            | Entry::BreakerAwaited(_)
            | Entry::BreakerOverdue(_)
            | Entry::AttemptStarted { .. }
            | Entry::AttemptFailed { .. }
            | Entry::AttemptDeferred { .. }
            | Entry::AttemptLost { .. }
            | Entry::TakenOver { .. }
            | Entry::KeyRenewed { .. }
            | Entry::ValuesConverted { .. }
            | Entry::ClaimRequested { .. }
            | Entry::ClaimTaken { .. }
            | Entry::ClaimDenied { .. }
            | Entry::DuplicateFound { .. }
            | Entry::ClaimReleased { .. }
            | Entry::AttemptInterrupted { .. }
            | Entry::Looked { .. }
            | Entry::StepDone { .. }
            | Entry::StepFailed { .. }
            | Entry::StepSkipped(_)
            | Entry::Undone { .. }
            | Entry::Kept { .. }
            | Entry::TurnBegan { .. }
            | Entry::BeganAgain { .. }
            | Entry::Detached { .. }
            | Entry::StateCarriedOver { .. }
            | Entry::FirstTurn { .. }
            | Entry::UsesBlobs { .. }
            | Entry::Labelled { .. }
            | Entry::Prioritized { .. }
            | Entry::Traced { .. }
            | Entry::Valued { .. }
            | Entry::StateShown { .. }
            | Entry::RequestAnswered { .. }
            | Entry::StartDelayed { .. }
            | Entry::ChildRecalled { .. }
            | Entry::Held { .. }
            | Entry::WaitStarted { .. }
            | Entry::WaitStartedUntil { .. }
            | Entry::BranchesLost { .. }
            | Entry::WaitElapsed { .. }
            | Entry::ValueDrawn { .. }
            | Entry::UnwindStarted { .. }
            | Entry::ReviewOpened { .. }
            | Entry::Ended { .. } => None,
        }
    }

    /// Creates an [`Entry::FirstTurn`].
    #[doc(hidden)]
    pub fn first_turn(run: RunId) -> Entry {
        Entry::FirstTurn { run }
    }

    /// Creates an [`Entry::Prioritized`].
    #[doc(hidden)]
    pub fn prioritized(priority: Priority) -> Entry {
        Entry::Prioritized { priority }
    }

    /// Creates the [`Entry::ContextSet`] of a new run, unless the context is empty.
    #[doc(hidden)]
    pub fn context_set(context: &RunContext) -> Option<Entry> {
        if context.is_empty() {
            return None;
        }
        Some(Entry::ContextSet(Payload::from_bytes(context.to_string().into_bytes())))
    }

    /// Creates an [`Entry::PauseEnded`] that no inbox item and no other run caused.
    #[doc(hidden)]
    pub fn pause_ended(cause: PauseCause, by: String) -> Entry {
        Entry::PauseEnded { item: None, cause, by, from: None }
    }
}
