//! The answers to an operator: done, done by somebody else before, or refused for a reason.

use saga_model::journal::Action;
use saga_model::run::{RunId, Timestamp};
use serde::Serialize;
use std::fmt;

/// The answer to something that an operator does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "answer")]
pub enum Answer {
    /// The action is done. A decision about a review is accepted, and a worker that has the saga's code carries it out: see
    /// [`Operator::carried_out`](super::Operator::carried_out).
    Done {
        /// When.
        #[serde(serialize_with = "saga_model::run::as_text")]
        at: Timestamp,
    },
    /// The decision needs a second person, and waits until somebody agrees.
    Proposed {
        /// When.
        #[serde(serialize_with = "saga_model::run::as_text")]
        at: Timestamp,
    },
    /// Somebody else was faster, and nothing was done.
    Already {
        /// The other person.
        by: String,
        /// When.
        #[serde(serialize_with = "saga_model::run::as_text")]
        at: Timestamp,
        /// What they did, in a word or two.
        what: String,
    },
    /// The action was refused, and nothing was done.
    Refused {
        /// The reason.
        why: String,
    },
}

impl Answer {
    /// Whether the action was accepted: done, or proposed.
    pub fn is_accepted(&self) -> bool {
        matches!(self, Answer::Done { .. } | Answer::Proposed { .. })
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Answer::Done { .. } => f.write_str("done"),
            Answer::Proposed { .. } => f.write_str("proposed: a second person has to agree"),
            Answer::Already { by, at, what } => write!(f, "already: {what} by {by} at {at}"),
            Answer::Refused { why } => write!(f, "refused: {why}"),
        }
    }
}

/// What became of a decision after it was accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "carried_out")]
pub enum CarriedOut {
    /// A worker has carried it out.
    Yes {
        /// What was decided.
        action: Action,
    },
    /// A worker could not carry it out. The review is still open.
    No {
        /// The reason.
        why: String,
    },
    /// No worker has carried it out yet.
    NotYet,
}

/// What a [`Report`](super::Report) has done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "reported")]
#[non_exhaustive]
pub enum Reported {
    /// The journal says the same, or the report is about an attempt that is known to be over. Nothing was written.
    Agrees,
    /// The outcome of the step was open. The run has the report in its inbox, and a worker goes on with it. If the step
    /// is settled otherwise before that, the worker opens a review.
    Settles {
        /// The run.
        run: RunId,
    },
    /// The step is in doubt after several attempts, and the report does not show which of them failed. The run's
    /// history has the report. The engine finds out as the step declares, or a person decides.
    #[non_exhaustive]
    Inconclusive {
        /// The run.
        run: RunId,
    },
    /// The journal says something else, and a review asks a person about it.
    Contradicts {
        /// The run.
        run: RunId,
        /// The number of the review.
        review: u32,
    },
    /// No run in the store has sent that step under that key. The audit records have the report.
    UnknownKey,
    /// The report was refused, and nothing was done.
    Refused {
        /// The reason.
        why: String,
    },
}
