//! The steps that call the payment provider.

// ANCHOR: client
use serde::{Deserialize, Serialize};
use serde_json::json;
use typed_sagas::http::{HttpFailure, InvalidRemote, Remote, segment};
use typed_sagas::prelude::*;

/// The provider's client. Each service has its own type, by which a step selects it.
pub struct Payments(pub Remote);

impl Payments {
    /// Creates the client, without connecting.
    pub fn new(url: &str, api_key: &str) -> Result<Payments, InvalidRemote> {
        Remote::builder(url).bearer(api_key).build().map(Payments)
    }
}

/// A payment at the provider.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Payment {
    /// The provider's ID.
    pub id: String,
}
// ANCHOR_END: client

// ANCHOR: authorize
/// Holds the amount on the customer's card.
#[step(compensable(undo = void), verifiable(check = find_payment), idempotent(key))]
pub async fn authorize(cx: &StepCx<Payments>, order_id: &str, card: &str, cents: i64) -> Result<Payment, HttpFailure> {
    let payment = json!({ "order_id": order_id, "card": card, "cents": cents });
    cx.env().0.post("/payments").json(&payment).send(cx).await?.json()
}

/// Releases the hold. It identifies the payment by the step's key, which is known even if the reply was lost.
pub async fn void(
    cx: &UndoCx<Payments>,
    _order_id: &str,
    _card: &str,
    _cents: i64,
    _payment: Made<'_, Payment>,
) -> Result<(), HttpFailure> {
    cx.env().0.delete(format!("/holds/{}", segment(cx.effect_key()))).send(cx).await?;
    Ok(())
}

/// Asks the provider whether the hold exists.
pub async fn find_payment(
    cx: &StepCx<Payments>,
    _order_id: &str,
    _card: &str,
    _cents: i64,
) -> Result<Found<Payment>, HttpFailure> {
    match cx.env().0.get(format!("/holds/{}", segment(cx.effect_key()))).send_optional(cx).await? {
        Some(response) => Ok(Found::Applied(response.json()?)),
        None => Ok(Found::NotApplied),
    }
}
// ANCHOR_END: authorize

// ANCHOR: capture
/// Takes the money that is on hold. Capturing a payment again changes nothing.
#[step(irreversible, idempotent)]
pub async fn capture(cx: &StepCx<Payments>, hold: Done<authorize>) -> Result<Payment, HttpFailure> {
    cx.env().0.post(format!("/payments/{}/capture", segment(&hold.id))).send(cx).await?.json()
}
// ANCHOR_END: capture

// ANCHOR: refund
/// Returns a part of a captured payment. We owe this money, so a failure opens a review.
#[step(irreversible, idempotent(key), retriable)]
pub async fn refund(cx: &StepCx<Payments>, payment: &Payment, cents: i64) -> Result<(), HttpFailure> {
    cx.env().0.post("/refunds").json(&json!({ "payment_id": payment.id, "cents": cents })).send(cx).await?;
    Ok(())
}
// ANCHOR_END: refund
