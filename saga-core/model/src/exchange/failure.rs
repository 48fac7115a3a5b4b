//! Step failures: classified errors, the results of a check, and the error that a body receives.
//!
//! The store keeps a failure's class, code, reference and message. These texts are truncated here, so that an oversized
//! one can never prevent a state from being stored (Shopify/maintenance_tasks#493).

use crate::contract::Class;
use crate::journaled::Journaled;
use crate::payload::Payload;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

/// The placeholder for a saga's error that cannot be journaled.
pub const NO_ERROR: &[u8] = b"null";

/// The maximum length of a failure's message, code or reference, in bytes.
pub(crate) const LONGEST_TEXT: usize = 2_048;

/// The error type of a step, which states whether the effect may exist. Use `#[derive(Failure)]`, with
/// `#[failure(transient)]`, `#[failure(refused)]` or `#[failure(unknown)]` on every variant.
///
/// In a step with an effect, a variant that wraps another error counts as `unknown` whatever its class, because that
/// error may have followed the effect. A variant wraps an error if it is `#[error(transparent)]` or has a `#[from]` or
/// `#[source]` field. If you implement this trait by hand, the same holds for every value that has a `source()`. A
/// `transient` variant also counts as `unknown` if a `?` in the step's own body has made it from another type, through
/// a hand-written `From`. To report a decline, return a `refused` variant that wraps nothing. Its fields can still hold
/// the SDK's details.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not say what its failures prove",
    label = "add `#[derive(typed_sagas::Failure)]` to it and mark every variant `#[failure(transient)]`, `#[failure(refused)]` or `#[failure(unknown)]`",
    note = "if `{Self}` is not your own type, return `anyhow::Result<T>` or `Result<T, Box<dyn Error + Send + Sync>>`, in which `?` accepts any error"
)]
pub trait Failure: Journaled + std::error::Error + Send + Sync + 'static {
    /// Returns the class: whether the effect may exist, and whether a retry can help.
    fn class(&self) -> Class;

    /// Returns a short code for operators and metrics.
    fn code(&self) -> Option<&str> {
        None
    }

    /// Returns the remote service's reference for this call, such as a payment ID or a request ID.
    fn reference(&self) -> Option<String> {
        None
    }

    /// Returns the delay that the remote service requests before a retry, as in HTTP's `Retry-After` header.
    ///
    /// The engine waits at least that long, up to a day. If the error repeats, the engine waits longer each time, even
    /// if the service asks for no delay. The delay is ignored if the class is `refused`.
    ///
    /// An attempt that fails with such a delay does not count towards the step's retry policy, but `total_timeout` and
    /// the saga's deadline still apply. Undos and checks have limits of their own: see
    /// "Limits and defaults" in the book.
    fn retry_after(&self) -> Option<Duration> {
        None
    }

    /// Returns what the class is based on.
    #[doc(hidden)]
    fn __basis(&self) -> Basis {
        match (self.source(), self.class()) {
            (Some(_), _) => Basis::Converted,
            (None, Class::Refused) => Basis::Answer,
            (None, _) => Basis::Declared,
        }
    }
}

/// What the class of a failure is based on. This determines whether the failure can rule out an effect.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Basis {
    /// The class describes only the operation that failed, such as saving a receipt. It never rules out the effect.
    Converted,
    /// The step's author or the HTTP client states the class. It holds unless a request may have taken effect, or the
    /// step's own `?` has made the failure from an error of another type.
    #[default]
    Declared,
    /// The class is that of a `Declared` failure inside this one, so a `?` that has wrapped it changes nothing.
    Inherited,
    /// The step's author has read the service's answer, such as a decline inside a `200 OK`. The class holds even after
    /// that request.
    Answer,
}

impl Basis {
    /// Returns the basis of a failure that takes its class from one with this basis.
    #[must_use]
    pub fn inherited(self) -> Basis {
        if self == Basis::Declared { Basis::Inherited } else { self }
    }
}

/// A failure as it is stored for operators. It never contains a payload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureReport {
    /// Whether the effect may exist, and whether a retry can help.
    pub class: Class,
    /// A short code for operators and metrics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// The remote service's reference for the call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// The messages of the error and its sources, truncated to 2 KiB.
    pub message: String,
}

impl FailureReport {
    /// Creates the report of an error.
    pub fn of<E: Failure>(error: &E) -> FailureReport {
        FailureReport {
            class: error.class(),
            code: error.code().map(cut),
            reference: error.reference().as_deref().map(cut),
            message: with_sources(error),
        }
    }

    /// Returns the messages of an error and its sources, as a report stores them.
    #[doc(hidden)]
    pub fn message_of(error: &dyn std::error::Error) -> String {
        with_sources(error)
    }

    /// Deserializes a stored report. If `text` is not one, it becomes the message of a report of class `Unknown`.
    pub fn stored(text: &str) -> FailureReport {
        serde_json::from_str(text).unwrap_or_else(|_| FailureReport {
            class: Class::Unknown,
            code: None,
            reference: None,
            message: text.to_owned(),
        })
    }

    /// Creates the report of a failure that the runtime detected itself, such as a timeout, a panic or a lost worker.
    #[doc(hidden)]
    pub fn internal(class: Class, code: &str, message: impl AsRef<str>) -> FailureReport {
        FailureReport { class, code: Some(code.to_owned()), reference: None, message: cut(message.as_ref()) }
    }
}

/// Calls user code, and returns `None` if it panics.
pub fn catch_panic<T>(call: impl FnOnce() -> T) -> Option<T> {
    catch_unwind(AssertUnwindSafe(call)).ok()
}

/// Formats an error. Returns a placeholder if its `Display` panics.
pub fn display_safely<E: fmt::Display + ?Sized>(error: &E) -> String {
    catch_panic(|| error.to_string()).unwrap_or_else(|| "an error whose `Display` panicked".to_owned())
}

/// Bounds the walk along a chain of sources, which may be cyclic.
const MAX_SOURCES: usize = 64;

/// Joins the messages of the error and its sources with `: `, and truncates them to [`LONGEST_TEXT`] bytes.
fn with_sources(error: &dyn std::error::Error) -> String {
    let mut text = cut(&display_safely(error));
    let mut source = error.source();
    for _ in 0..MAX_SOURCES {
        let Some(inner) = source else { break };
        let message = display_safely(inner);
        // `#[error(transparent)]` repeats the message of its source.
        if !text.ends_with(message.as_str()) {
            if text.len() >= LONGEST_TEXT {
                break;
            }
            text = cut(&format!("{text}: {message}"));
        }
        source = inner.source();
        if text.contains(TRUNCATION_MARKER) {
            break;
        }
    }
    text
}

const TRUNCATION_MARKER: &str = " [cut]";

/// Truncates `text` to at most `LONGEST_TEXT` bytes, on a character boundary. A truncated text ends in ` [cut]`.
pub fn cut(text: &str) -> String {
    if text.len() <= LONGEST_TEXT {
        return text.to_owned();
    }
    let end = (0..=LONGEST_TEXT - TRUNCATION_MARKER.len()).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
    format!("{}{TRUNCATION_MARKER}", &text[..end])
}

/// The result of a step's check: whether the effect exists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Found")]
#[doc(alias = "Found")]
pub enum CheckResult<T> {
    /// The effect exists, and this is its output.
    Applied(T),
    /// The effect does not exist. The engine trusts this only after the step's `timeout` and `settle` have passed,
    /// because a late request may still arrive.
    NotApplied,
    /// The remote service is still processing the request.
    Pending,
    /// The remote service has no record of the request, but that does not prove that the effect is absent.
    CannotTell,
}

/// The error that a saga's body gets when a step fails. **The effect does not exist**: it never happened, or the engine
/// has undone it. The exception is a `no_undo` step without a check or `unknown = review`, whose effect may exist.
///
/// It does not always contain the step's own error `E`: a step whose attempts all timed out never returned one. Give
/// the error type of your saga a variant that wraps the `StepError`:
///
/// ```
/// # use saga_model::exchange::StepError;
/// # #[derive(Debug, thiserror::Error, serde::Serialize, serde::Deserialize)]
/// # enum GatewayError { #[error("refused")] Refused }
/// #[derive(Debug, thiserror::Error, serde::Serialize, serde::Deserialize)]
/// enum Refusal {
///     #[error("rejected: {0}")]
///     Rejected(String),
///     #[error(transparent)]
///     Gateway(#[from] StepError<GatewayError>),
/// }
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepError<E> {
    /// The step returned this error, and the engine does not retry it.
    Failed(E),
    /// There is no error value: the step timed out or panicked, its worker was lost, or a person decided.
    Unanswered(Unanswered),
}

/// A failure without an error value: a timeout, a panic, a lost worker, or a decision by a person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Unanswered {
    /// A human-readable description of the failure.
    pub message: String,
}

impl<E> StepError<E> {
    /// Returns the step's own error, if it returned one.
    pub fn error(&self) -> Option<&E> {
        match self {
            StepError::Failed(error) => Some(error),
            StepError::Unanswered(_) => None,
        }
    }
}

impl<E: fmt::Display> fmt::Display for StepError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StepError::Failed(error) => error.fmt(f),
            StepError::Unanswered(unanswered) => unanswered.fmt(f),
        }
    }
}

impl<E: std::error::Error + 'static> std::error::Error for StepError<E> {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            StepError::Failed(error) => error.source(),
            StepError::Unanswered(_) => None,
        }
    }
}

/// A [`StepError`] as it is journaled, with the error serialized.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepErrorRecord {
    /// The serialized error of the step.
    Failed(Payload),
    /// The description of a failure without an error value.
    Unanswered(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncates_on_a_character_boundary_and_appends_a_marker() {
        for length in LONGEST_TEXT - 12..LONGEST_TEXT + 12 {
            let text = format!("{}🦀", "a".repeat(length));
            let kept = cut(&text);
            assert!(kept.len() <= LONGEST_TEXT);
            assert_eq!(kept == text, text.len() <= LONGEST_TEXT);
            assert!(kept == text || kept.ends_with(TRUNCATION_MARKER));
        }
    }

    #[derive(Debug)]
    struct Endless;
    impl fmt::Display for Endless {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "{}", "x".repeat(300))
        }
    }
    impl std::error::Error for Endless {
        fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
            Some(&Wrapper)
        }
    }
    #[derive(Debug)]
    struct Wrapper;
    impl fmt::Display for Wrapper {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "{}", "y".repeat(300))
        }
    }
    impl std::error::Error for Wrapper {
        fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
            Some(&Endless)
        }
    }

    /// An error that is its own source.
    #[derive(Debug)]
    struct OwnSource;
    impl fmt::Display for OwnSource {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("no reply")
        }
    }
    impl std::error::Error for OwnSource {
        fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
            Some(&OwnSource)
        }
    }

    #[test]
    fn a_cyclic_source_chain_is_truncated() {
        assert!(with_sources(&Endless).len() <= LONGEST_TEXT);
        assert_eq!(with_sources(&OwnSource), "no reply");
    }
}
