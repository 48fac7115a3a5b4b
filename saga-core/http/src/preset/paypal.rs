//! The states of PayPal's orders and payments.

use super::json::{by_status, is_in, items};
use saga_engine::authoring::PaymentState;
use saga_model::key::Operation;
use serde_json::Value;
use std::time::Duration;

/// How long the Orders API keeps a key. The Payments API keeps one for 45 days.
pub(super) const ORDERS_KEY_TTL: Duration = Duration::from_secs(6 * 3_600);

/// The issues, with status 422, that an earlier request of the same call may have caused.
const CONFLICTS: [&str; 7] = [
    "AUTHORIZATION_ALREADY_CAPTURED",
    "DUPLICATE_INVOICE_ID",
    "ORDER_ALREADY_AUTHORIZED",
    "ORDER_ALREADY_CAPTURED",
    "ORDER_ALREADY_COMPLETED",
    "ORDER_COMPLETION_IN_PROGRESS",
    "PREVIOUS_REQUEST_IN_PROGRESS",
];

/// The last four are later states of an authorization or a capture that has succeeded.
const SUCCESSES: [&str; 6] =
    ["COMPLETED", "CREATED", "CAPTURED", "PARTIALLY_CAPTURED", "REFUNDED", "PARTIALLY_REFUNDED"];

const DECLINES: [&str; 4] = ["DECLINED", "DENIED", "FAILED", "CANCELLED"];

pub(super) fn state(operation: Operation, body: &Value) -> Option<PaymentState> {
    let status = body.get("status")?;
    if operation == Operation::Cancel && status == "VOIDED" {
        return Some(PaymentState::Succeeded);
    }
    if body.get("purchase_units").is_none() {
        return Some(of_payment(operation, body));
    }
    if operation == Operation::Create && is_in(status, &["CREATED", "APPROVED"]) {
        return Some(PaymentState::Succeeded);
    }
    // An order is `COMPLETED` even if its capture is pending or was declined.
    let payments = items(&body["purchase_units"]).iter().flat_map(|unit| payments_of(operation, unit));
    let mut states = payments.map(|payment| of_payment(operation, payment));
    match states.next() {
        Some(first) if status == "COMPLETED" && states.all(|state| state == first) => Some(first),
        _ => Some(PaymentState::Unfinished),
    }
}

fn of_payment(operation: Operation, payment: &Value) -> PaymentState {
    let status = &payment["status"];
    let waits_for_bank = status == "PENDING" && payment["status_details"]["reason"] == "ECHECK";
    match operation {
        Operation::Cancel => by_status(status, &["VOIDED"], &[]),
        Operation::Refund if waits_for_bank => PaymentState::Succeeded,
        _ => by_status(status, &SUCCESSES, &DECLINES),
    }
}

/// Returns the payments of a purchase unit that show the operation's result. For example, a unit whose capture was
/// declined still lists the successful authorization.
fn payments_of(operation: Operation, unit: &Value) -> &[Value] {
    let kinds: &[_] = match operation {
        Operation::Cancel => &["authorizations"],
        Operation::Refund => &["refunds", "captures"],
        _ => &["captures", "authorizations"],
    };
    kinds.iter().map(|kind| items(&unit["payments"][kind])).find(|payments| !payments.is_empty()).unwrap_or_default()
}

/// Returns whether the object or any of its payments is pending, or `None` if none of them has a status.
pub(super) fn is_pending(body: &Value) -> Option<bool> {
    let payments = items(&body["purchase_units"])
        .iter()
        .flat_map(|unit| ["authorizations", "captures", "refunds"].map(|kind| items(&unit["payments"][kind])))
        .flatten();
    payments.chain([body]).filter_map(|part| Some(part["status"].as_str()? == "PENDING")).max()
}

pub(super) fn is_conflict(body: &Value) -> bool {
    items(&body["details"]).iter().any(|detail| is_in(&detail["issue"], &CONFLICTS))
}
