//! A ready-made error type for steps, and conversions from other errors.

#[cfg(feature = "sqlx")]
mod sql;

use saga_model::contract::Class;
use saga_model::exchange::{Basis, Code, Failure, FailureReport, StepError};
use serde::{Deserialize, Serialize};
use std::convert::Infallible;
use std::error::Error;
use std::fmt;
use std::time::Duration;

/// A step error that consists of a message and a class.
///
/// Use it to get started, and for steps whose saga does not care why they failed:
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
/// A saga can return it too: `?` converts any step's error, and the body can fail with
/// `Err(PlainFailure::refused(".."))`.
///
/// # Other errors
///
/// To use `?` on any error, let the step, check or undo return `anyhow::Result<T>` or
/// `Result<T, Box<dyn Error + Send + Sync>>`. The saga then gets a `PlainFailure` with the messages of the error and
/// its causes, and the class is unknown. Only a `PlainFailure` or `HttpFailure` to which no context was added keeps its
/// class, so a decline is `Err(PlainFailure::refused("..").into())`.
///
/// In a function that returns `PlainFailure`, [`Classify`] converts any error. With the feature `sqlx`, `?` converts a
/// `sqlx::Error`.
///
/// For more detail, define an enum and derive [`Failure`]. The compiler then requires a class for each variant.
///
#[doc = include_str!("../docs/errors_after_a_request.md")]
///
#[doc = include_str!("../docs/database_errors.md")]
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
#[doc(alias("ApplicationFailure", "TerminalError"))]
pub struct PlainFailure {
    class: Class,
    message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    retry_after: Option<Duration>,
    #[serde(skip)]
    basis: Unstored<Basis>,
    #[serde(skip)]
    origin: Unstored<Option<Box<Origin>>>,
}

/// The details that only the attempt's report records, such as those of the failure that this one was made from.
#[derive(Clone, PartialEq, Eq)]
struct Origin {
    code: Option<String>,
    reference: Option<String>,
}

/// A part of an error that matters only until its attempt ends. It is not stored, so comparisons ignore it.
#[derive(Debug, Clone, Copy, Default, Eq)]
pub struct Unstored<T>(pub T);

impl<T> PartialEq for Unstored<T> {
    fn eq(&self, _: &Unstored<T>) -> bool {
        true
    }
}

/// Omits `retry_after` if it is not set.
impl fmt::Debug for PlainFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("PlainFailure");
        fields.field("class", &self.class).field("message", &self.message);
        if let Some(wait) = &self.retry_after {
            fields.field("retry_after", wait);
        }
        fields.finish()
    }
}

impl PlainFailure {
    /// Creates an error for an attempt that had no effect and may succeed later. The engine retries the step according
    /// to its retry policy.
    ///
    /// The engine takes your word, unless the HTTP client for steps has sent a request that may have taken effect.
    pub fn transient(message: impl Into<String>) -> PlainFailure {
        PlainFailure::new(Class::Transient, message.into())
    }

    /// Creates an error for an attempt that had no effect and is not worth retrying. The saga receives the error.
    ///
    /// The engine trusts it even after a successful request, so use it for a decline inside a `200 OK`.
    pub fn refused(message: impl Into<String>) -> PlainFailure {
        PlainFailure { basis: Unstored(Basis::Answer), ..PlainFailure::new(Class::Refused, message.into()) }
    }

    /// Creates an error for an attempt that may have had an effect. The step's contract determines what happens next.
    pub fn unknown(message: impl Into<String>) -> PlainFailure {
        PlainFailure::new(Class::Unknown, message.into())
    }

    /// Creates an unknown error for a retry to which the service answers that it is still working on the same key.
    ///
    /// The engine then keeps retrying until it gets a success or a refusal, even after a cancel, so that no undo
    /// overtakes the request. A step that must not be sent again opens a review, unless its check finds the effect.
    ///
    /// In your own error type, mark such a variant `#[failure(unknown, code = "in_progress")]`.
    pub fn in_progress(message: impl Into<String>) -> PlainFailure {
        let origin = Origin { code: Some(Code::InProgress.name().to_owned()), reference: None };
        PlainFailure { origin: Unstored(Some(Box::new(origin))), ..PlainFailure::unknown(message) }
    }

    /// Sets the minimum delay before the next attempt. See [`Failure::retry_after`].
    pub fn not_before(self, wait: Duration) -> PlainFailure {
        PlainFailure { retry_after: Some(wait), ..self }
    }

    /// Copies everything that the engine reads from another failure.
    #[doc(hidden)]
    pub fn of(failure: &impl Failure) -> PlainFailure {
        let retry_after = failure.retry_after();
        let basis = Unstored(failure.__basis().inherited());
        let origin = Origin { code: failure.code().map(str::to_owned), reference: failure.reference() };
        let origin = Unstored(Some(Box::new(origin)));
        PlainFailure { class: failure.class(), message: failure.to_string(), retry_after, basis, origin }
    }

    fn new(class: Class, message: String) -> PlainFailure {
        PlainFailure { class, message, retry_after: None, basis: Unstored(Basis::Declared), origin: Unstored(None) }
    }

    /// Creates an error whose class describes only the operation that failed.
    #[doc(hidden)]
    pub fn converted(class: Class, message: String) -> PlainFailure {
        PlainFailure { basis: Unstored(Basis::Converted), ..PlainFailure::new(class, message) }
    }
}

/// Lets a saga that returns `PlainFailure` use `?` on any step. The class is `Refused`, as the step left no effect.
impl<E: fmt::Display> From<StepError<E>> for PlainFailure {
    fn from(error: StepError<E>) -> PlainFailure {
        PlainFailure::converted(Class::Refused, error.to_string())
    }
}

/// Exists for its label, which is the only part of the compiler's message about `?` that a library can change.
#[diagnostic::on_unimplemented(
    label = "add `.or_unknown()` before `?` (from the trait `Classify`), or let the step return `anyhow::Result<T>`"
)]
pub trait ClassifiedError {
    /// Converts the error.
    fn into_failure(self) -> PlainFailure;
}

/// Without any implementation, the compiler would advise the user to add one.
#[diagnostic::do_not_recommend]
impl ClassifiedError for Infallible {
    fn into_failure(self) -> PlainFailure {
        match self {}
    }
}

#[doc(hidden)]
impl<E: ClassifiedError> From<E> for PlainFailure {
    fn from(error: E) -> PlainFailure {
        error.into_failure()
    }
}

// A user who forgot to derive `Failure` should be told so, not pointed to this type.
#[diagnostic::do_not_recommend]
impl Failure for PlainFailure {
    fn class(&self) -> Class {
        self.class
    }

    fn code(&self) -> Option<&str> {
        self.origin.0.as_ref()?.code.as_deref()
    }

    fn reference(&self) -> Option<String> {
        self.origin.0.as_ref()?.reference.clone()
    }

    fn retry_after(&self) -> Option<Duration> {
        self.retry_after
    }

    fn __basis(&self) -> Basis {
        self.basis.0
    }
}

/// Converts the error of a `Result` to a [`PlainFailure`] of the class that you choose.
///
/// It accepts any thread-safe error, including `anyhow::Error`, `eyre::Report` and `String`. The message lists the
/// error and all its causes, up to 2 KiB. It is stored and shown to operators, so it must not contain secrets.
///
/// **In a step with an effect, all three count as unknown**, because the error may have followed the effect. To rule
/// out the effect, return [`PlainFailure::transient`] or [`PlainFailure::refused`]. The class that you choose here
/// applies in a check, a `read_only` step and a transactional step. In an undo, `or_refused` opens a review without a
/// retry.
///
/// ```
/// use saga_core::{Classify, PlainFailure, StepCx, step};
///
/// #[step(read_only, idempotent)]
/// async fn read_price(_cx: &StepCx, path: &str) -> Result<u64, PlainFailure> {
///     let text = std::fs::read_to_string(path).or_transient()?;
///     text.trim().parse().or_refused()
/// }
/// ```
pub trait Classify<T> {
    /// Declares that the operation that failed may succeed later.
    fn or_transient(self) -> Result<T, PlainFailure>;

    /// Declares that the operation that failed is not worth retrying.
    fn or_refused(self) -> Result<T, PlainFailure>;

    /// Declares that the attempt may have had an effect. This is the safe choice if you are not sure. See
    /// [`PlainFailure::unknown`].
    fn or_unknown(self) -> Result<T, PlainFailure>;
}

impl<T, E: Into<Box<dyn Error + Send + Sync>>> Classify<T> for Result<T, E> {
    fn or_transient(self) -> Result<T, PlainFailure> {
        self.map_err(|error| PlainFailure::converted(Class::Transient, FailureReport::message_of(&*error.into())))
    }

    fn or_refused(self) -> Result<T, PlainFailure> {
        self.map_err(|error| PlainFailure::converted(Class::Refused, FailureReport::message_of(&*error.into())))
    }

    fn or_unknown(self) -> Result<T, PlainFailure> {
        self.map_err(|error| PlainFailure::unknown(FailureReport::message_of(&*error.into())))
    }
}
