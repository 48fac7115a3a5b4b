//! What `after_undo` in `#[saga(..)]` is given, and what it gives.

use super::inputs::InputReader;
use saga_model::exchange::{DecodeError, EncodeError};
use saga_model::journal::Cause;
use saga_model::payload::Payload;
use serde::{Deserialize, Serialize};

/// Why a run was undone: the parameter of the closure in `#[saga(after_undo = |why| ..)]`. It can be an input of a saga or of a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum UndoReason {
    /// The body returned an error.
    Refused {
        /// The text of the error.
        message: String,
    },
    /// A caller or the run's parent cancelled it.
    Cancelled {
        /// Who.
        by: String,
        /// Why.
        reason: String,
    },
    /// The saga's deadline passed.
    DeadlineExceeded,
    /// A person decided it in a review.
    Decided {
        /// Who.
        by: String,
    },
}

impl UndoReason {
    pub(crate) fn of(cause: &Cause) -> UndoReason {
        match cause.clone() {
            Cause::Refused { message, .. } => UndoReason::Refused { message },
            Cause::Cancelled { by, reason } => UndoReason::Cancelled { by, reason },
            Cause::DeadlineExceeded => UndoReason::DeadlineExceeded,
            Cause::Decided { by } => UndoReason::Decided { by },
        }
    }
}

/// Makes the start of the saga that follows, from the inputs of the undone run. Used by generated code.
pub type AfterUndo = fn(&InputReader<'_>, UndoReason) -> Result<AnyStart, DecodeError>;

/// The start of a saga, without its type. Used by generated code.
#[derive(Debug)]
pub struct AnyStart {
    pub(crate) saga: &'static str,
    pub(crate) inputs: Result<Payload, EncodeError>,
}
