//! The results of Adyen's Checkout API.

use super::json::by_status;
use saga_engine::authoring::PaymentState;
use saga_model::key::Operation;
use serde_json::Value;

pub(super) fn state(operation: Operation, body: &Value) -> Option<PaymentState> {
    if let Some(code) = body.get("resultCode") {
        let successes: &[_] = match operation {
            Operation::Pay => &["Authorised"],
            // `/orders/cancel` has no other answer. For a payment, the same code means that its outcome is still open.
            Operation::Cancel => &["Received"],
            _ => &["Authorised", "Success"],
        };
        return Some(by_status(code, successes, &["Refused", "Cancelled"]));
    }
    let status = body.get("status")?;
    Some(match operation {
        Operation::Create => by_status(status, &["active", "paymentPending", "paid", "completed"], &[]),
        _ => by_status(status, &["received", "authorised", "completed", "success"], &["refused"]),
    })
}

pub(super) fn is_pending(body: &Value) -> Option<bool> {
    Some(matches!(body["resultCode"].as_str()?, "Pending" | "Received"))
}
