//! The arguments and the result of the `after_undo` closure in `#[saga(..)]`.

use super::inputs::InputReader;
use saga_model::exchange::{DecodeError, EncodeError};
use saga_model::journal::Cause;
use saga_model::journaled::Journaled;
use saga_model::payload::Payload;
use serde::{Deserialize, Serialize};

/// The reason that a run was undone.
///
/// The closure in `#[saga(after_undo = |reason| ..)]` receives it, and can pass it on as an input of a saga or a step.
/// For the saga's typed error, add a second parameter: `|reason, error|`. It is an `Option` of the saga's error type,
/// and `Some` only if the reason is [`UndoReason::Refused`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum UndoReason {
    /// The body returned an error.
    Refused {
        /// The error's `Display` output.
        message: String,
    },
    /// A caller or the parent run cancelled the run.
    Cancelled {
        /// The name of the caller that cancelled the run.
        by: String,
        /// The reason that the caller gave.
        reason: String,
    },
    /// The saga's deadline passed.
    DeadlineExceeded,
    /// A person chose to undo the run in a review.
    Decided {
        /// The name of that person.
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

/// Builds the follow-up saga's `Start` from the undone run's inputs, reason and error. Used by generated code.
pub type AfterUndo = fn(&InputReader<'_>, UndoReason, Option<&Payload>) -> Result<AnyStart, DecodeError>;

/// Deserializes the error with which a run's body failed. Used by generated code.
///
/// An earlier version with another error type may have written it. The result is then `None`, because the follow-up
/// saga must still start.
pub fn undo_error<E: Journaled>(saga: &str, error: Option<&Payload>) -> Option<E> {
    error?.read().inspect_err(|_| log_unreadable_error(saga)).ok()
}

fn log_unreadable_error(saga: &str) {
    warn!(saga, "the run's error does not fit the saga's error type: `after_undo` gets `None` in its place");
}

/// A type-erased [`Start`](super::Start). Used by generated code.
#[derive(Debug)]
pub struct AnyStart {
    pub(crate) saga: &'static str,
    pub(crate) inputs: Result<Payload, EncodeError>,
}
