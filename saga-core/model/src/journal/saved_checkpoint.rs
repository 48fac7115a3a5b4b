//! The entry that records a step's checkpoint.

use crate::payload::Payload;
use crate::run::CallNumber;
use serde::{Deserialize, Serialize};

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
