//! How steps fail: errors that carry their class, the answers of a check, and what a body sees.
//!
//! Decides what is kept of a failure: class, code, reference and a cut message. Free text can never keep a state from
//! being stored (Shopify/maintenance_tasks#493), so it is cut here, on a character boundary, with a mark.

use crate::contract::Class;
use crate::journaled::Journaled;
use crate::payload::Payload;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

/// The longest message, code or reference kept of a failure, in bytes.
pub(crate) const LONGEST_TEXT: usize = 2_048;

/// The code of a failure that the blob store has caused: it was unavailable, or the wrong one.
pub const BLOB_STORE_FAILED: &str = "blob_store_failed";

/// The error of a step, which says whether the effect may be there. Derive it: `#[derive(Failure)]` with
/// `#[failure(transient)]`, `#[failure(refused)]` or `#[failure(unknown)]` on every variant.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not say what its failures prove",
    label = "add `#[derive(typed_sagas::Failure)]` to it and mark every variant `#[failure(transient)]`, `#[failure(refused)]` or `#[failure(unknown)]`",
    note = "if `{Self}` is not your own type, take `PlainFailure` and write `.map_err(|error| PlainFailure::unknown(error.to_string()))?`, or keep its text in a variant of your own error, marked `transient`, `refused` or `unknown`"
)]
pub trait Failure: Journaled + std::error::Error + Send + Sync + 'static {
    /// Says whether the effect may be there, and whether another attempt can help.
    fn class(&self) -> Class;

    /// A short code for operators and metrics.
    fn code(&self) -> Option<&str> {
        None
    }

    /// The reference of the other side for this call, for example a payment ID or a request ID.
    fn reference(&self) -> Option<String> {
        None
    }

    /// How long the other side wants no further attempt, as the header `Retry-After` of HTTP says. Such an attempt is
    /// none of those that the step's policy counts; `within` and the saga's deadline hold as always. Nothing follows
    /// from it for a class that is refused.
    fn retry_after(&self) -> Option<Duration> {
        None
    }
}

/// A failure as the store keeps it for people. It never has a payload in it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureReport {
    /// What is known of the effect.
    pub class: Class,
    /// A short code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// The external reference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// The error's words with its sources, cut to 2 KiB.
    pub message: String,
}

impl FailureReport {
    /// Reports an error.
    pub fn of<E: Failure>(error: &E) -> FailureReport {
        FailureReport {
            class: error.class(),
            code: error.code().map(cut),
            reference: error.reference().as_deref().map(cut),
            message: with_sources(error),
        }
    }

    /// A failure as a store keeps it, as JSON; what is not one is shown as it stands.
    pub fn stored(text: &str) -> FailureReport {
        serde_json::from_str(text).unwrap_or_else(|_| FailureReport {
            class: Class::Unknown,
            code: None,
            reference: None,
            message: text.to_owned(),
        })
    }

    /// A failure that the runtime saw itself: a timeout, a panic, a lost worker.
    #[doc(hidden)]
    pub fn internal(class: Class, code: &str, message: impl AsRef<str>) -> FailureReport {
        FailureReport { class, code: Some(code.to_owned()), reference: None, message: cut(message.as_ref()) }
    }
}

/// Calls code of the user's that must not end more than itself.
pub fn catch_panic<T>(call: impl FnOnce() -> T) -> Option<T> {
    catch_unwind(AssertUnwindSafe(call)).ok()
}

/// The words of an error, also where its `Display` panics.
pub fn display_safely<E: fmt::Display + ?Sized>(error: &E) -> String {
    catch_panic(|| error.to_string()).unwrap_or_else(|| "an error whose `Display` panicked".to_owned())
}

/// The most sources of an error that are read: one may name itself as its source.
const MOST_SOURCES: usize = 64;

/// The error and its sources, joined with `: `, at most [`LONGEST_TEXT`] bytes; a chain without end is not followed for
/// ever.
fn with_sources(error: &dyn std::error::Error) -> String {
    let mut text = cut(&display_safely(error));
    let mut source = error.source();
    for _ in 0..MOST_SOURCES {
        let Some(inner) = source else { break };
        let words = display_safely(inner);
        // `#[error(transparent)]` repeats its source's words.
        if !text.ends_with(words.as_str()) {
            if text.len() >= LONGEST_TEXT {
                break;
            }
            text = cut(&format!("{text}: {words}"));
        }
        source = inner.source();
        if text.contains(CUT) {
            break;
        }
    }
    text
}

const CUT: &str = " [cut]";

/// At most `LONGEST_TEXT` bytes of `text`, on a character boundary, with a mark if anything was dropped.
pub fn cut(text: &str) -> String {
    if text.len() <= LONGEST_TEXT {
        return text.to_owned();
    }
    let end = (0..=LONGEST_TEXT - CUT.len()).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
    format!("{}{CUT}", &text[..end])
}

/// The answer of a step's check: whether the effect is there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Found<T> {
    /// The effect is there, and this is its output.
    Applied(T),
    /// The effect is not there. The engine trusts this only after the settle time that the step declares, because a
    /// late request may still arrive.
    NotApplied,
    /// The other side is still working on it.
    Pending,
    /// The other side cannot tell: it has no record, and that proves nothing.
    CannotTell,
}

/// The error that a saga's body gets when a step fails. **The effect is not there**: it never took place, or the engine
/// has undone it.
///
/// It does not always have the step's own error `E`: a step whose attempts all timed out never returned one. Give the
/// error type of your saga a variant for it:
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
    /// The step returned this error, and the engine does not try it again.
    Failed(E),
    /// There is no error value: the step timed out or panicked, its worker was lost, or a person decided.
    Unanswered(Unanswered),
}

/// A failure without an error value: a timeout, a panic, a lost worker, or a decision by a person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Unanswered {
    /// What happened, in words for people.
    pub message: String,
}

impl<E> StepError<E> {
    /// The step's own error, if it returned one.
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

/// A [`StepError`] as the journal and the core know it: the error is a payload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepErrorRecord {
    /// The step's error.
    Failed(Payload),
    /// No error value; the words for people.
    Unanswered(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_cut_on_a_character_boundary_with_a_mark() {
        for length in LONGEST_TEXT - 12..LONGEST_TEXT + 12 {
            let text = format!("{}🦀", "a".repeat(length));
            let kept = cut(&text);
            assert!(kept.len() <= LONGEST_TEXT);
            assert_eq!(kept == text, text.len() <= LONGEST_TEXT);
            assert!(kept == text || kept.ends_with(CUT));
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

    /// Its own source, in the same words.
    #[derive(Debug)]
    struct Itself;
    impl fmt::Display for Itself {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("no reply")
        }
    }
    impl std::error::Error for Itself {
        fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
            Some(&Itself)
        }
    }

    #[test]
    fn a_chain_of_sources_without_end_is_cut() {
        assert!(with_sources(&Endless).len() <= LONGEST_TEXT);
        assert_eq!(with_sources(&Itself), "no reply");
    }
}
