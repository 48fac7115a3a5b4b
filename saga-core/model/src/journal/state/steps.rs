//! The state of a step or a child, and of its attempts.

use crate::contract::StepContract;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::journal::entries::{Action, By, Look, Phase, Reason};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};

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
    /// Returns when the step's undo window closes, if it has one. It counts from the intent, which precedes the effect.
    pub(crate) fn undo_expiry(&self, contract: &StepContract) -> Option<Timestamp> {
        contract.undone_within().map(|within| self.intended.plus(within))
    }

    /// Returns the attempts of a phase.
    pub fn attempts(&self, phase: Phase) -> &Attempts {
        match phase {
            Phase::Forward => &self.forward,
            Phase::Check => &self.check,
            Phase::Undo => &self.undo,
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
        if self.undone.is_some() || self.consumed_by.is_some() {
            return false;
        }
        match self.status {
            // Its effect commits together with `step_done`, which the journal does not have.
            StepStatus::Open if self.transactional => false,
            StepStatus::Open => self.doubt.is_some() || self.forward.running || self.child.is_some(),
            StepStatus::Done { .. } => true,
            StepStatus::Failed { .. } => false,
        }
    }

    /// Returns whether the step is in doubt, and has had a check since its latest attempt.
    pub(crate) fn is_checked(&self) -> bool {
        self.doubt.is_some() && (self.check.look.is_some() || self.check.last.is_some())
    }

    /// During a recovery, returns whether a check no longer finds the effect of this completed step.
    pub(crate) fn is_missing(&self) -> bool {
        self.output().is_some() && self.check.look == Some(Look::NotApplied)
    }

    /// Returns whether a review with this reason is about the step's undo, which need not have had an attempt yet.
    pub(crate) fn is_undo_under_review(&self, reason: Reason) -> bool {
        matches!(reason, Reason::UndoFailed | Reason::UndoRefused) || self.neutralise || self.undo.started > 0
    }

    /// Returns the actions of a review about this step as a leftover.
    pub(crate) fn leftover_actions(&self) -> Vec<Action> {
        let mut actions = vec![Action::Compensate, Action::MarkApplied];
        // A child undoes its own effects, so a person cannot mark it as undone.
        if self.child.is_none() {
            actions.push(Action::MarkUndone);
        }
        actions.extend([Action::Retry, Action::Escalate, Action::Abandon]);
        actions
    }
}
