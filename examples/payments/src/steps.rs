//! The public steps.

use crate::client::Payments;
use crate::error::PaymentError;
use crate::types::Payment;
use serde_json::json;
use std::time::Duration;
use typed_sagas::http::segment;
use typed_sagas::{CheckResult, prelude::*};

pub(crate) const TIMEOUT: Duration = seconds(30);

// ANCHOR: authorize
/// Holds the amount on the customer's card.
#[step(
    name = "payments.authorize",
    compensable(undo = void),
    verifiable(check = find_hold, detects_undo),
    idempotent(key),
    provisional,
    once(payments_order = order_id),
    amount(value = cents, currency = "EUR"),
    link = "https://dashboard.pay.example/payments?key={key}",
    timeout = TIMEOUT
)]
pub async fn authorize(cx: &StepCx<Payments>, order_id: &str, card: &str, cents: i64) -> Result<Payment, PaymentError> {
    let payment = json!({ "order_id": order_id, "card": card, "cents": cents });
    Ok(cx.env().0.post("/payments").json(&payment).send(cx).await?.json()?)
}
// ANCHOR_END: authorize

async fn void(cx: &UndoCx<Payments>) -> Result<(), PaymentError> {
    cx.env().0.delete(format!("/holds/{}", segment(cx.effect_key()))).send(cx).await?;
    Ok(())
}

async fn find_hold(cx: &StepCx<Payments>) -> Result<CheckResult<Payment>, PaymentError> {
    match cx.env().0.get(format!("/holds/{}", segment(cx.effect_key()))).send_optional(cx).await? {
        Some(response) => Ok(CheckResult::Applied(response.json()?)),
        None => Ok(CheckResult::NotApplied),
    }
}

/// Takes the money that is on hold. Capturing a payment again changes nothing.
#[step(
    name = "payments.capture",
    irreversible,
    verifiable(check = find_capture, detects_undo),
    idempotent,
    amount(value = hold.recorded_cents(), currency = "EUR"),
    timeout = TIMEOUT
)]
pub async fn capture(cx: &StepCx<Payments>, hold: Done<authorize>) -> Result<Payment, PaymentError> {
    Ok(cx.env().0.post(format!("/payments/{}/capture", segment(&hold.id))).send(cx).await?.json()?)
}

async fn find_capture(cx: &StepCx<Payments>, hold: Done<authorize>) -> Result<CheckResult<Payment>, PaymentError> {
    match cx.env().0.get(format!("/payments/{}/capture", segment(&hold.id))).send_optional(cx).await? {
        Some(response) => Ok(CheckResult::Applied(response.json()?)),
        None => Ok(CheckResult::NotApplied),
    }
}

/// Returns a part of a captured payment. We owe this money, so a refusal opens a review.
#[step(
    name = "payments.refund",
    irreversible,
    idempotent(key),
    retriable,
    requires(capture),
    amount(value = cents, currency = "EUR"),
    link = "https://dashboard.pay.example/refunds?key={key}",
    timeout = TIMEOUT
)]
pub async fn refund(cx: &StepCx<Payments>, payment: &Payment, cents: i64) -> Result<(), PaymentError> {
    cx.env().0.post("/refunds").json(&json!({ "payment_id": payment.id, "cents": cents })).send(cx).await?;
    Ok(())
}
