//! The fields of the entries that connect a run with its parent and its children.

use crate::payload::Payload;
use crate::run::{CallNumber, RunId};
use serde::{Deserialize, Serialize};

/// The parent of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    /// The ID of the parent run.
    pub run: RunId,
    /// The parent's call that started the child.
    pub call: CallNumber,
    /// Whether the completed child stays open until its parent ends, so that it can be undone. False if it has a pivot.
    pub holds: bool,
}

/// The outcome that a child reports to its parent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChildReport {
    /// The child's body returned an output.
    Completed {
        /// The serialized output.
        output: Payload,
    },
    /// The child's body returned an error, and its effects are undone.
    Refused {
        /// The serialized error.
        error: Payload,
    },
    /// The child was recalled or cancelled, or missed its deadline. Its effects are undone.
    Cancelled {
        /// A description of the cause.
        why: String,
    },
    /// An operator abandoned the child. Effects may remain.
    Abandoned {
        /// The operator's name.
        by: String,
    },
}

/// The event that paused a run, and other runs of its family.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PauseCause {
    /// An operator paused a run. This pause applies to that run and its descendants.
    Operator {
        /// The run that the operator paused.
        run: RunId,
        /// The number of the request in that run's inbox.
        item: u64,
    },
    /// A remote service does not have an effect that the journal confirms. This pause applies to the whole family.
    MissingEffect {
        /// The run whose journal confirms the effect. The review about the effect belongs to this run.
        run: RunId,
        /// The number of that review.
        review: u32,
    },
}

impl PauseCause {
    /// Returns whether an operator paused the run `id` itself, rather than an ancestor.
    #[doc(hidden)]
    pub fn is_request_for(self, id: RunId) -> bool {
        matches!(self, PauseCause::Operator { run, .. } if run == id)
    }
}
