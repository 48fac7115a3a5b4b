//! The results of operator actions, in the form that tools print.

use crate::Refusal;
use saga_model::journal::Action;
use saga_model::run::{RunId, Timestamp};
use serde::Serialize;
use std::fmt;

/// The result of an operator action. For a typed [`Refusal`], use [`Operator::apply`](crate::Operator::apply).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "answer")]
pub enum Answer {
    /// The action is done. A decision about a review is only accepted at this point, and a worker carries it out later:
    /// see [`Operator::carried_out`](crate::Operator::carried_out).
    Done {
        /// The time of the action, on the store's clock.
        #[serde(serialize_with = "saga_model::run::as_text")]
        at: Timestamp,
    },
    /// The action is stored as a proposal until a second person approves it.
    Proposed {
        /// The time of the proposal, on the store's clock.
        #[serde(serialize_with = "saga_model::run::as_text")]
        at: Timestamp,
    },
    /// Someone acted first, so nothing was done.
    Already {
        /// The ID of the person who acted first.
        by: String,
        /// The time of their action.
        #[serde(serialize_with = "saga_model::run::as_text")]
        at: Timestamp,
        /// A short name of their action, such as `retry`.
        what: String,
    },
    /// The action was refused, and nothing was done.
    Refused {
        /// The message of the [`Refusal`].
        why: String,
    },
}

impl Answer {
    /// Returns whether the action was done or proposed.
    pub fn is_accepted(&self) -> bool {
        matches!(self, Answer::Done { .. } | Answer::Proposed { .. })
    }
}

impl From<Refusal> for Answer {
    fn from(refusal: Refusal) -> Answer {
        match refusal {
            Refusal::AlreadyProposed { by, at, decision } => {
                Answer::Already { by, at, what: format!("a proposal: {decision}") }
            }
            Refusal::AlreadyDone { by, at, what } => Answer::Already { by, at, what },
            refusal => Answer::Refused { why: refusal.to_string() },
        }
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Answer::Done { .. } => f.write_str("done"),
            Answer::Proposed { .. } => f.write_str("proposed: a second person must approve"),
            Answer::Already { by, at, what } => write!(f, "already: {what} by {by} at {at}"),
            Answer::Refused { why } => write!(f, "refused: {why}"),
        }
    }
}

/// The progress of an accepted decision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "carried_out")]
pub enum CarriedOut {
    /// A worker has carried it out.
    Yes {
        /// The decision that was carried out.
        action: Action,
    },
    /// A worker could not carry it out. The review is still open.
    No {
        /// The worker's explanation.
        why: String,
    },
    /// No worker has carried it out yet.
    NotYet,
}

/// The result of a [`Report`](crate::Report).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "reported")]
#[non_exhaustive]
pub enum Reported {
    /// The journal already agrees, or the report is about an attempt that is known to be over. Nothing was written.
    Agrees,
    /// The step had no outcome yet, or is being undone. The report is in the run's inbox, and a worker will use it to
    /// continue the run. If the step gets a different outcome before then, the worker opens a review.
    Settles {
        /// The run that called the step.
        run: RunId,
    },
    /// The step is in doubt, and the report does not show which attempt failed, or may concern only one item. It is
    /// added to the run's history. The doubt is then resolved as usual, by the step's contract or by a person.
    #[non_exhaustive]
    Inconclusive {
        /// The run that called the step.
        run: RunId,
    },
    /// The report contradicts the journal, and a review covers the discrepancy.
    Contradicts {
        /// The run that called the step.
        run: RunId,
        /// The number of the review.
        review: u32,
    },
    /// No run in the store has sent that step under that key. The report is kept in the audit log.
    /// If the effect is applied and the key's run exists, a review opens too, because the store may have lost commits.
    UnknownKey,
    /// The report was refused, and nothing was done.
    Refused {
        /// The message of the [`Refusal`].
        why: String,
    },
}
