//! The values that journals store.

use serde::{Deserialize, Serialize};
use typed_sagas::prelude::*;

/// A payment at the provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Payment {
    /// The provider's ID.
    pub id: String,
    /// The amount, or `None` if release 1.0 recorded the payment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cents: Option<i64>,
}

impl Payment {
    /// Creates a payment with this ID, for example for a stub.
    pub fn new(id: impl Into<String>) -> Payment {
        Payment { id: id.into(), cents: None }
    }

    /// Returns the amount, or 0 for a payment of release 1.0, which did not record it.
    pub(crate) fn recorded_cents(&self) -> i64 {
        self.cents.unwrap_or(0)
    }
}

/// The provider's verdict on a payment, which arrives by webhook.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(name = "payments.fraud_check")]
pub struct FraudCheck {
    /// Whether the payment is safe to capture.
    pub passed: bool,
}
