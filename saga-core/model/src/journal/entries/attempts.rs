//! The fields of the entries about a step and its attempts.

use crate::payload::Payload;
use crate::run::{CallNumber, RunId};
use serde::{Deserialize, Serialize};

/// The operation that an attempt performs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The step itself.
    Forward,
    /// The check that resolves an unknown outcome.
    Check,
    /// The step's undo.
    Undo,
}

impl Phase {
    #[doc(hidden)]
    pub fn name(self) -> &'static str {
        match self {
            Phase::Forward => "forward",
            Phase::Check => "check",
            Phase::Undo => "undo",
        }
    }
}

/// The source that confirmed an effect or an undo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum By {
    /// The step's own reply.
    Reply,
    /// A check, or a report from the remote service.
    Check,
    /// A person, with evidence in the review.
    Person,
}

/// The result of a check that did not find the effect applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Look {
    /// Not found, and the step's quiet time has passed. The step is therefore known not to be applied.
    NotApplied,
    /// Not found, which proves nothing, because the step's quiet time has not passed yet.
    NotYet,
    /// The remote service is still processing the request.
    Pending,
    /// The remote service cannot determine the outcome.
    CannotTell,
}

/// The call that holds a `once` claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Holder {
    /// The run, which may have been purged.
    pub run: RunId,
    /// The call within that run.
    pub call: CallNumber,
}

/// The last checkpoint that an attempt has saved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SavedCheckpoint {
    /// The call number of the step.
    pub call: CallNumber,
    /// The serialized checkpoint.
    pub value: Payload,
    /// The last progress that the attempt has reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<String>,
}
