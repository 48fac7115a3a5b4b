//! The error of all steps, parts and sagas.

use serde::{Deserialize, Serialize};
use typed_sagas::http::HttpFailure;
use typed_sagas::prelude::*;

// ANCHOR: error
/// The reason that a payment failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize, Failure)]
#[non_exhaustive]
pub enum PaymentError {
    /// A request failed, or the provider refused it.
    #[failure(inner)]
    #[error(transparent)]
    Http(#[from] HttpFailure),
    /// The fraud check failed, or did not arrive in time.
    #[failure(refused)]
    #[error("the payment did not pass the fraud check")]
    NotCleared,
    /// A step timed out or panicked.
    #[failure(unanswered)]
    #[error("{0}")]
    NoReply(String),
}
// ANCHOR_END: error

impl PaymentError {
    /// Returns whether the provider refused a request, for example for a card without funds. An outage is no refusal.
    #[must_use]
    pub fn is_refusal(&self) -> bool {
        matches!(self, PaymentError::Http(failure) if failure.is_refusal())
    }
}
