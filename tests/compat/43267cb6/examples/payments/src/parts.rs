//! The part that applications call from their own sagas, and its private step.

use crate::client::Payments;
use crate::error::PaymentError;
use crate::steps::{TIMEOUT, authorize};
use crate::types::FraudCheck;
use typed_sagas::http::segment;
use typed_sagas::prelude::*;
use typed_sagas::since;

// ANCHOR: secure
/// Holds the amount, and waits up to a day for the fraud check. The caller captures or undoes the hold.
///
/// # Errors
/// Fails if a step fails or the payment is not cleared. A hold then stays until the caller is undone.
#[part(name = "payments.secure", version = 2)]
pub async fn secure(cx: &mut Saga, order_id: &str, card: &str, cents: i64) -> Result<Done<authorize>, PaymentError> {
    let hold = authorize(cx, order_id, card, cents).await?;
    let Some(FraudCheck { passed: true }) = signal::<FraudCheck>(cx).within(days(1)).await else {
        return Err(PaymentError::NotCleared);
    };
    if since(cx, 2).await {
        approve(cx, &hold.id).await?;
    }
    Ok(hold)
}
// ANCHOR_END: secure

/// Marks the hold as approved. The mark is harmless on a hold that is voided later.
#[step(name = "payments.approve", no_undo, idempotent, timeout = TIMEOUT)]
async fn approve(cx: &StepCx<Payments>, payment_id: &str) -> Result<(), PaymentError> {
    cx.env().0.post(format!("/payments/{}/approve", segment(payment_id))).send(cx).await?;
    Ok(())
}
