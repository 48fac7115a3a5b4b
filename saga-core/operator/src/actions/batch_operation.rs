//! What a batch does to each of its runs.

use crate::Right;
use crate::role::decision_operation;
use saga_model::journal::{Action, Decision};
use saga_model::payload::Payload;
use saga_model::run::Timestamp;
use saga_store::BatchRow;
use serde::{Deserialize, Serialize};

/// The warning about a run on which a batch acts despite a note.
#[cfg_attr(not(feature = "text"), allow(unreachable_pub, reason = "only `text` exports it"))]
pub const NOTE_WARNING: &str = "check that nobody has done this work by hand";

/// What a batch does to each of its runs. Its JSON is stored with the batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum BatchOperation {
    /// Cancels the run.
    Cancel,
    /// Retries the step or the undo under review. For an item without a review, ends the run's backoffs.
    Retry,
    /// Checks whether the effect under review exists.
    Verify,
    /// Undoes the effect under review, or the whole run.
    Compensate,
    /// Passes the run's review to another owner.
    Escalate {
        /// The new owner.
        owner: String,
    },
    /// Ends the run without undoing its effects.
    Abandon,
    /// Marks the step under review as applied, if it returns `()`.
    MarkApplied,
    /// Marks the step under review as not applied, once no request of it can still take effect.
    MarkNotApplied,
    /// Like `MarkNotApplied`, followed by `Restart` for the runs that then end as refused.
    MarkAndRestart,
    /// Marks the effect under review as undone, once no request of it can still take effect.
    MarkUndone,
    /// Approves another person's proposal about the run's review, unless that proposal has a value.
    Approve {
        /// The store's time before the preview. The approver has not seen later proposals, so they are refused.
        #[serde(with = "saga_model::run::text")]
        proposed_until: Timestamp,
    },
    /// Restarts the run [with its stored input](crate::OperatorAction::RestartWithStoredInput).
    Restart,
}

impl BatchOperation {
    /// Returns the operation of a stored batch, or `None` if a newer version of this library created the batch.
    pub fn of(batch: &BatchRow) -> Option<BatchOperation> {
        serde_json::from_str(&batch.frozen.what).ok()
    }

    /// Returns the name of the operation, such as `cancel` or `mark not applied`.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Cancel => "cancel",
            Self::Retry => "retry",
            Self::Verify => "verify",
            Self::Compensate => "compensate",
            Self::Escalate { .. } => "escalate",
            Self::Abandon => "abandon",
            Self::MarkApplied => "mark applied",
            Self::MarkNotApplied => "mark not applied",
            Self::MarkAndRestart => "mark and restart",
            Self::MarkUndone => "mark undone",
            Self::Approve { .. } => "approve",
            Self::Restart => "restart",
        }
    }

    /// Returns the permission that the operation needs.
    pub fn right(&self) -> Right {
        match self {
            Self::Approve { .. } => Right::Approve,
            _ => self.offered().map_or(Right::Act, Right::of),
        }
    }

    /// Names the operation in the message of a refusal.
    pub(super) fn verb_phrase(&self) -> &'static str {
        match self {
            Self::Approve { .. } => Right::Approve.description(),
            Self::Restart => "start runs",
            _ => self.offered().map_or("cancel runs", decision_operation),
        }
    }

    pub(super) fn decides_reviews(&self) -> bool {
        !matches!(self, Self::Cancel | Self::Restart)
    }

    pub(super) fn decision(&self) -> Option<Decision> {
        Some(match self {
            Self::Cancel | Self::Approve { .. } | Self::Restart => return None,
            Self::Retry => Decision::Retry,
            Self::Verify => Decision::Verify,
            Self::Compensate => Decision::Compensate,
            Self::Escalate { owner } => Decision::Escalate { owner: owner.clone() },
            Self::Abandon => Decision::Abandon,
            Self::MarkApplied => Decision::MarkApplied { output: Payload::from_bytes(*b"null") },
            Self::MarkNotApplied | Self::MarkAndRestart => Decision::MarkNotApplied,
            Self::MarkUndone => Decision::MarkUndone,
        })
    }

    /// Returns the decision that a run's review must offer, if the operation makes one.
    pub(super) fn offered(&self) -> Option<Action> {
        self.decision().map(|decision| decision.action())
    }
}

/// A subset of [`BatchOperation`], with the same JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BatchAction {
    /// Cancels the run.
    Cancel,
    /// Retries the step or the undo under review.
    Retry,
    /// Checks whether the effect under review exists.
    Verify,
    /// Undoes the effect under review, or the whole run.
    Compensate,
    /// Passes the run's review to another owner.
    Escalate {
        /// The new owner.
        owner: String,
    },
    /// Ends the run without undoing its effects.
    Abandon,
}

impl From<&BatchAction> for BatchOperation {
    fn from(action: &BatchAction) -> BatchOperation {
        match action {
            BatchAction::Cancel => Self::Cancel,
            BatchAction::Retry => Self::Retry,
            BatchAction::Verify => Self::Verify,
            BatchAction::Compensate => Self::Compensate,
            BatchAction::Escalate { owner } => Self::Escalate { owner: owner.clone() },
            BatchAction::Abandon => Self::Abandon,
        }
    }
}

impl BatchAction {
    /// Returns the name of the action, such as `cancel`.
    pub fn name(&self) -> &'static str {
        BatchOperation::from(self).name()
    }

    /// Returns the permission that the action needs.
    pub fn right(&self) -> Right {
        BatchOperation::from(self).right()
    }

    pub(super) fn offered(&self) -> Option<Action> {
        BatchOperation::from(self).offered()
    }
}
