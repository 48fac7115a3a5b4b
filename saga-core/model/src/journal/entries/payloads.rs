//! Access to the payloads in entries and decisions, for codecs.
//!
//! The matches have no wildcard, so that a new variant cannot leave a payload unencoded.

use super::{Cause, ChildReport, Decision, End, Entry};
use crate::exchange::StepErrorRecord;
use crate::payload::Payload;

impl Entry {
    /// Returns the entry's payload, if any. No entry has more than one.
    #[doc(hidden)]
    pub fn payload_mut(&mut self) -> Option<&mut Payload> {
        match self {
            Entry::Started { inputs, .. } | Entry::StepIntended { inputs, .. } | Entry::Detached { inputs, .. } => {
                Some(inputs)
            }
            Entry::AttemptFailed { error, .. } | Entry::AttemptDeferred { error, .. } => error.as_mut(),
            Entry::StepDone { output, .. } => Some(output),
            Entry::StepFailed { error: StepErrorRecord::Failed(error), .. } => Some(error),
            Entry::SignalReceived { payload, .. } => Some(payload),
            Entry::ValueDrawn { value, .. } => Some(value),
            Entry::UnwindStarted { cause: Cause::Refused { error, .. } } => Some(error),
            Entry::Ended { end: End::Completed { output } } => Some(output),
            Entry::Ended { end: End::Refused { error } } => Some(error),
            Entry::ReviewSettled { decision, .. } => decision.payload_mut(),
            Entry::ChildReported { report, .. } => report.payload_mut(),
            Entry::TurnBegan { first_input: payload, .. } | Entry::BeganAgain { inputs: payload, .. } => Some(payload),
            Entry::StateShown { state: payload, .. } | Entry::RequestAnswered { answer: payload, .. } => Some(payload),
            Entry::StateCarriedOver { state } => Some(state),
            Entry::ValuesConverted { digest, .. } => digest.as_mut(),
            Entry::Held { output } => Some(output),
            Entry::ContextSet(pairs) => Some(pairs),
            Entry::CheckpointSaved(saved) => Some(&mut saved.value),
            Entry::StepFailed { error: StepErrorRecord::Unanswered(_), .. }
            | Entry::StepSkipped(_)
            | Entry::UnwindStarted {
                cause: Cause::Cancelled { .. } | Cause::DeadlineExceeded | Cause::Decided { .. },
            }
            | Entry::Ended { end: End::Cancelled | End::Abandoned { .. } }
            | Entry::StepQueued { .. }
            | Entry::BreakerAwaited(_)
            | Entry::BreakerOverdue(_)
            | Entry::BreakerPassed(_)
            | Entry::AttemptStarted { .. }
            | Entry::AttemptLost { .. }
            | Entry::TakenOver { .. }
            | Entry::KeyRenewed { .. }
            | Entry::ClaimRequested { .. }
            | Entry::ClaimTaken { .. }
            | Entry::ClaimDenied { .. }
            | Entry::DuplicateFound { .. }
            | Entry::ClaimReleased { .. }
            | Entry::AttemptInterrupted { .. }
            | Entry::Looked { .. }
            | Entry::Undone { .. }
            | Entry::Kept { .. }
            | Entry::StartDelayed { .. }
            | Entry::FirstTurn { .. }
            | Entry::UsesBlobs { .. }
            | Entry::Labelled { .. }
            | Entry::Prioritized { .. }
            | Entry::Traced { .. }
            | Entry::Valued { .. }
            | Entry::EffectReported { .. }
            | Entry::Paused { .. }
            | Entry::Resumed { .. }
            | Entry::PausedWithFamily { .. }
            | Entry::PauseEnded { .. }
            | Entry::FailureIdentified { .. }
            | Entry::DeadlineSet { .. }
            | Entry::Recovery(_)
            | Entry::Handover(_)
            | Entry::OwnCodeUsed { .. }
            | Entry::WentBack { .. }
            | Entry::BackoffEnded { .. }
            | Entry::Dismissed { .. }
            | Entry::SignalDiscarded { .. }
            | Entry::ChildRecalled { .. }
            | Entry::Released { .. }
            | Entry::WaitStarted { .. }
            | Entry::WaitStartedUntil { .. }
            | Entry::BranchesLost { .. }
            | Entry::WaitElapsed { .. }
            | Entry::CancelTaken { .. }
            | Entry::ReviewOpened { .. }
            | Entry::DecisionRefused { .. } => None,
        }
    }
}

impl ChildReport {
    pub(crate) fn payload_mut(&mut self) -> Option<&mut Payload> {
        match self {
            ChildReport::Completed { output: payload } | ChildReport::Refused { error: payload } => Some(payload),
            ChildReport::Cancelled { .. } | ChildReport::Abandoned { .. } => None,
        }
    }
}

impl Decision {
    pub(crate) fn payload_mut(&mut self) -> Option<&mut Payload> {
        match self {
            Decision::MarkApplied { output } => Some(output),
            Decision::Retry
            | Decision::Verify
            | Decision::Compensate
            | Decision::MarkNotApplied
            | Decision::MarkUndone
            | Decision::Escalate { .. }
            | Decision::Abandon => None,
        }
    }
}
