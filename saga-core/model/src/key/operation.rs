//! The kinds of writes that a preset tells apart.

use serde::{Deserialize, Serialize};

/// What a write does. A check needs it to judge what it finds: a cancelled payment is the success of a cancellation,
/// but the failure of a capture. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    /// It creates an order, a subscription or a payment link.
    Create,
    /// It asks for a payment, at a service whose other writes have the same kind of response.
    Pay,
    /// It cancels a payment or an order.
    Cancel,
    /// It refunds a payment, at a service whose responses do not show that.
    Refund,
    /// Its response can be judged without knowing the request.
    #[serde(other)]
    Other,
}
