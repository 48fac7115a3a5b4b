//! The error codes that the engine writes itself, and how they are kept apart from an application's codes.
//!
//! A [`FailureReport`] has one `code`, for both. Most names can be shared: a step may well call its own error
//! `timed_out`. But some rules act on a code, and such a code is *reserved*. For example, `key_mismatch` from the HTTP
//! client opens a review, whereas a step that refuses with its own `key_mismatch` must simply fail. So:
//!
//! - If an attempt's own error has a reserved code, the journal records that, and `Run::failure_code` ignores the code.
//! - The code of a review's latest failure is never a reserved one from an application. That moves into the message.

mod table;

pub use table::Code;

use super::{Basis, Failure, FailureReport};
use crate::contract::Class;

/// What an operator should know about a review with a certain code or reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Advice {
    /// The one question that the person has to answer.
    pub question: &'static str,
    /// The facts to find before deciding.
    pub look_up: &'static str,
    /// The decisions that are safe, and when.
    pub decide: &'static str,
}

/// Who has chosen the code of an attempt's failure.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Author {
    /// The engine has detected the failure, or has replaced the function's error with its own.
    #[default]
    Engine,
    /// The step, its check or its undo has returned the error.
    Application,
}

impl Author {
    /// Returns the author of an error that a step, a check or an undo has returned.
    pub fn of(error: &impl Failure) -> Author {
        // A step reads a blob, and passes our `BlobError` on with `?`. That is still a failure of the blob store.
        let is_our_blob_error =
            error.code() == Some(Code::BlobStoreFailed.name()) && error.__basis() == Basis::Converted;
        if is_our_blob_error { Author::Engine } else { Author::Application }
    }
}

impl Code {
    /// Returns the code of a review's report. For an attempt's report, use `Run::failure_code`.
    pub fn of(report: &FailureReport) -> Option<Code> {
        Code::named(report.code.as_deref()?)
    }

    /// Creates a report with this code.
    pub fn report(self, class: Class, message: impl AsRef<str>) -> FailureReport {
        FailureReport::internal(class, self.name(), message)
    }
}
