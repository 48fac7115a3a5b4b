//! An error for steps that need no type of their own. Decides nothing but what it says: the class is chosen where it is made.

use saga_model::contract::Class;
use saga_model::exchange::{Failure, StepError};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// An error that is a text and a class. It is for first programs, and for steps whose saga never asks why they failed:
///
/// ```
/// use saga_core::{PlainFailure, StepCx, step};
///
/// #[step(compensable(undo = refund), idempotent)]
/// async fn charge(_cx: &StepCx, cents: u64) -> Result<String, PlainFailure> {
///     if cents > 100_000 {
///         return Err(PlainFailure::refused("the card has a limit"));
///     }
///     Ok(format!("{cents} cents are charged"))
/// }
///
/// async fn refund(_cx: &StepCx, _cents: u64, _made: Option<&String>) -> Result<(), PlainFailure> {
///     Ok(())
/// }
/// ```
///
/// A saga may return it too: `?` turns the error of any step into one, and the body refuses with `Err(PlainFailure::refused(".."))`.
///
/// An error with variants says more, and lets the compiler ask for the class of each: derive [`Failure`] for it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct PlainFailure {
    class: Class,
    message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    retry_after: Option<Duration>,
}

/// What was not said is left out.
impl fmt::Debug for PlainFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut said = f.debug_struct("PlainFailure");
        said.field("class", &self.class).field("message", &self.message);
        if let Some(wait) = &self.retry_after {
            said.field("retry_after", wait);
        }
        said.finish()
    }
}

impl PlainFailure {
    /// Nothing was applied, and a later attempt may succeed. The engine repeats the step as its policy says.
    pub fn transient(message: impl Into<String>) -> PlainFailure {
        PlainFailure { class: Class::Transient, message: message.into(), retry_after: None }
    }

    /// Nothing was applied, and another attempt would not help. The saga gets the error.
    pub fn refused(message: impl Into<String>) -> PlainFailure {
        PlainFailure { class: Class::Refused, message: message.into(), retry_after: None }
    }

    /// The effect may be there. The engine finds out, as the step declares.
    pub fn unknown(message: impl Into<String>) -> PlainFailure {
        PlainFailure { class: Class::Unknown, message: message.into(), retry_after: None }
    }

    /// The other side wants no further attempt for so long: see [`Failure::retry_after`].
    pub fn not_before(self, wait: Duration) -> PlainFailure {
        PlainFailure { retry_after: Some(wait), ..self }
    }
}

/// A saga that returns `PlainFailure` takes every step's error with `?`. The effect of that step is not there.
impl<E: fmt::Display> From<StepError<E>> for PlainFailure {
    fn from(error: StepError<E>) -> PlainFailure {
        PlainFailure::refused(error.to_string())
    }
}

// Whoever forgot to derive `Failure` is told that, and not of this type.
#[diagnostic::do_not_recommend]
impl Failure for PlainFailure {
    fn class(&self) -> Class {
        self.class
    }

    fn retry_after(&self) -> Option<Duration> {
        self.retry_after
    }
}
