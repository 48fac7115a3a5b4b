//! The steps that many snippets call, but that no page shows.

use crate::{ApiError, PaymentId, ReservationId, Shop, TrackingNumber};
use typed_sagas::{StepCx, UndoCx, step};

/// Reserves an item.
#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<Shop>, item: &str) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), item).await
}

async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}

/// Charges the customer for an order.
#[step(compensable(undo = cancel_payment), idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}

async fn cancel_payment(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}

/// Hands an order's parcel to the carrier.
#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Shop>, order: &str) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), order).await
}
