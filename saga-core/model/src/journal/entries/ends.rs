//! The fields of the entries that start an unwind or end a run.

use crate::payload::Payload;
use crate::run::CallNumber;
use serde::{Deserialize, Serialize};

/// The cause of an unwind.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The body returned an error.
    Refused {
        /// The serialized error.
        error: Payload,
        /// The error's message, truncated.
        message: String,
    },
    /// A cancel was accepted.
    Cancelled {
        /// The caller who cancelled.
        by: String,
        /// The caller's reason.
        reason: String,
    },
    /// The saga's deadline passed.
    DeadlineExceeded,
    /// An operator chose to unwind in a review.
    Decided {
        /// The operator's name.
        by: String,
    },
}

/// The final outcome of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum End {
    /// The body returned an output.
    Completed {
        /// The serialized output.
        output: Payload,
    },
    /// The body returned an error, and the effects are undone.
    Refused {
        /// The body's error.
        error: Payload,
    },
    /// A cancel, the deadline or a review stopped the run, and the effects are undone.
    Cancelled,
    /// An operator abandoned the run.
    Abandoned {
        /// The operator's name.
        by: String,
        /// The calls whose confirmed or possible effects remain.
        left: Vec<CallNumber>,
    },
}
