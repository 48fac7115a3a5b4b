//! The error of all signature schemes.

use std::time::Duration;

/// An error from [`Signatures::check`](crate::Signatures::check). Its message quotes nothing from the request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SignatureError {
    /// A header is missing or malformed.
    #[error("the header `{name}` is missing or malformed: expected {expected}")]
    Header {
        /// The name of the header.
        name: &'static str,
        /// The expected form of its value.
        expected: &'static str,
    },
    /// The scheme signs inside the body, and the body does not have the expected form.
    #[error("the body is malformed: expected JSON with `notificationItems`, each with an `hmacSignature`")]
    Body,
    /// No signature matches.
    #[error("no signature matches: check the secret, and that the body is not modified in transit")]
    Mismatch,
    /// The signature matches, but its timestamp is outside this tolerance.
    #[error("the request was signed more than {} seconds before or after now: send it again, and check both clocks", .0.as_secs())]
    Time(Duration),
}
