//! The states of Stripe's objects.

use super::json::{by_status, is_in};
use saga_engine::authoring::PaymentState;
use saga_model::key::Operation;
use serde_json::Value;
use std::time::Duration;

/// The delay of Search that Stripe documents for outages, which is when steps are in doubt.
pub(super) const SEARCH_LAG: Duration = Duration::from_secs(3_600);

pub(super) fn state(operation: Operation, object: &Value) -> Option<PaymentState> {
    let (successes, declines): (&[_], &[_]) = match (object["object"].as_str()?, operation) {
        ("payment_intent" | "setup_intent" | "refund" | "payout", Operation::Cancel) => (&["canceled"], &[]),
        ("payment_intent", _) => (&["succeeded", "requires_capture"], &["canceled"]),
        ("refund", _) if needs_no_action(object) => (&["succeeded", "pending"], &["failed", "canceled"]),
        ("setup_intent" | "charge" | "refund", _) => (&["succeeded"], &["failed", "canceled"]),
        ("payout", _) => (&["pending", "in_transit", "paid"], &["failed", "canceled"]),
        ("invoice", Operation::Pay) => (&["paid"], &[]),
        ("subscription", Operation::Create) => (&["active", "trialing"], &[]),
        _ => return None,
    };
    Some(by_status(&object["status"], successes, declines))
}

/// A refund that waits for a bank goes ahead by itself. With `insufficient_funds`, someone must top up the account.
fn needs_no_action(refund: &Value) -> bool {
    let reason = &refund["pending_reason"];
    reason.is_null() || is_in(reason, &["processing", "charge_pending"])
}

pub(super) fn is_pending(object: &Value) -> Option<bool> {
    Some(matches!(object["status"].as_str()?, "processing" | "pending" | "in_transit"))
}
