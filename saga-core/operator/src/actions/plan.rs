//! The plan of an action, and its outcome.

use super::action::OperatorAction;
use crate::{Answer, Refusal};
use saga_model::run::{RunId, Timestamp};
use saga_store::{Refused, limits::LONGEST_NOTE};
use serde::Serialize;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use uuid::Uuid;

/// The result of checking an action against the current state. See [`Operator::plan`](crate::Operator::plan).
///
/// A plan grants nothing: [`Operator::apply`](crate::Operator::apply) repeats every check. A plan and its clones take
/// effect at most once. The exception is a [purge](OperatorAction::Purge): each `apply` removes the next page of runs.
///
#[doc = include_str!("../docs/plans.md")]
#[derive(Debug, Clone)]
#[non_exhaustive]
#[must_use = "a plan changes nothing until it is applied"]
pub struct ActionPlan {
    /// The planned action.
    pub action: OperatorAction,
    /// The refusal that the action would get regardless of the operator's reason. See also [`ActionPlan::check`].
    pub refusal: Option<Refusal>,
    /// The state that the plan depends on. It may be incomplete if the action is refused.
    pub details: PlanDetails,
    /// A digest of everything that determines what the action does, except the values that the operator enters. A form
    /// or a client passes it back in [`Conditions::plan`](crate::Conditions::plan). It also covers the effects that a
    /// cancel would undo, which [`Operator::apply`](crate::Operator::apply) does not compare.
    pub token: String,
    /// Set before the first write. An in-memory flag suffices, because a plan cannot be sent to another process.
    pub(super) used: Arc<AtomicBool>,
}

/// The state that determines what an action does. Applying a plan is refused if any of it has changed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct PlanDetails {
    /// Whether the action only stores a proposal for a second person.
    pub proposes: bool,
    /// The time of the proposal that the action approves, withdraws or overrides.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub proposal: Option<Timestamp>,
    /// For a decision about a blocking review: the length of the run's journal.
    pub journal_length: Option<u64>,
    /// For a rewind: the number of calls that the run has made.
    pub calls: Option<u32>,
    /// For a start or a restart: the version of the saga.
    pub version: Option<u32>,
    /// For a schedule: the number of scheduled times that the action adds to the schedule's backlog.
    pub schedule_times: usize,
    /// For a purge: the time before which a run must have ended. Applying the plan does not recompute it.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub cutoff: Option<Timestamp>,
}

impl ActionPlan {
    /// Predicts whether applying the plan with this reason would be accepted.
    ///
    /// # Errors
    /// Returns the refusal. A missing permission takes precedence, followed by a missing or oversized reason.
    pub fn check(&self, reason: &str) -> Result<(), Refusal> {
        let lacks_permission =
            matches!(&self.refusal, Some(Refusal::Forbidden { right, .. }) if *right == self.action.right());
        if !lacks_permission {
            check_reason(&self.action, reason)?;
        }
        match &self.refusal {
            Some(refusal) => Err(refusal.clone()),
            None => Ok(()),
        }
    }

    /// Marks the plan as used, and returns `false` if it already was. A purge is exempt: it cannot remove a run twice.
    pub(super) fn use_up(&self) -> bool {
        matches!(self.action, OperatorAction::Purge { .. }) || !self.used.swap(true, Ordering::Relaxed)
    }
}

pub(super) fn check_reason(action: &OperatorAction, reason: &str) -> Result<(), Refusal> {
    if reason.len() > LONGEST_NOTE {
        let refused = Refused::TooLarge { what: "the reason", size: reason.len(), limit: LONGEST_NOTE, unit: "bytes" };
        return Err(refused.into());
    }
    if action.requires_reason() && reason.trim().is_empty() { Err(Refusal::ReasonRequired) } else { Ok(()) }
}

/// The result of an accepted action. `at` is its time on the store's clock.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the documentation of each variant covers its fields")]
pub enum ActionOutcome {
    /// The action is done, or is in the run's inbox for a worker to carry out.
    Done { at: Timestamp },
    /// The action is stored as a proposal until a second person approves it.
    Proposed { at: Timestamp },
    /// This run was started.
    Started { run: RunId, at: Timestamp },
    /// The request with this ID is in the run's inbox.
    Asked { request: Uuid, at: Timestamp },
    /// This batch was stored.
    BatchCreated { batch: Uuid, at: Timestamp },
    /// These runs were removed.
    Removed { runs: Vec<RunId>, at: Timestamp },
}

impl From<ActionOutcome> for Answer {
    fn from(outcome: ActionOutcome) -> Answer {
        use ActionOutcome::{Asked, BatchCreated, Done, Proposed, Removed, Started};
        match outcome {
            Proposed { at } => Answer::Proposed { at },
            Done { at } | Asked { at, .. } | Started { at, .. } | BatchCreated { at, .. } | Removed { at, .. } => {
                Answer::Done { at }
            }
        }
    }
}
