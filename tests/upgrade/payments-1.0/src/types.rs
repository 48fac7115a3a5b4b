//! The stored values in release 1.0, where a payment has no amount.

use serde::{Deserialize, Serialize};
use typed_sagas::prelude::*;

/// A payment at the provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Payment {
    /// The provider's ID.
    pub id: String,
}

/// The provider's verdict on a payment, which arrives by webhook.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(name = "payments.fraud_check")]
pub struct FraudCheck {
    /// Whether the payment is safe to capture.
    pub passed: bool,
}

impl Payment {
    /// Returns 0, because this release records no amount. The steps, which both releases share, call it.
    pub(crate) fn recorded_cents(&self) -> i64 {
        0
    }
}
