//! The order saga: take the payment, ship the parcels, and record the result.

use crate::db::{OrderStatus, set_status};
use crate::shipping::shipment;
use payments::{FraudCheck, PaymentError, authorize, capture, refund};
use serde::{Deserialize, Serialize};
use typed_sagas::prelude::*;

/// An item of an order. Each ships separately.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Parcel {
    /// The product's name.
    pub item: String,
    /// Its price when the order was placed.
    pub cents: i64,
}

fn total(parcels: &[Parcel]) -> i64 {
    parcels.iter().map(|parcel| parcel.cents).sum()
}

// ANCHOR: saga
/// Fulfils an order. A parcel that cannot be shipped is refunded.
#[saga(
    version = 1,
    owner = "payments",
    state = OrderState,
    labels(order_id: String = id, cents: i64 = total(&parcels)),
    after_undo = |_reason, error| close_order(id, error)
)]
pub async fn order(cx: &mut Saga, id: String, card: String, parcels: Vec<Parcel>) -> Result<OrderStatus, OrderError> {
    let hold = authorize(cx, &id, &card, total(&parcels)).await?;
    match signal::<FraudCheck>(cx).within(hours(24)).await {
        Some(FraudCheck { passed: true }) => {}
        Some(FraudCheck { passed: false }) => return Err(OrderError::Fraud),
        None => return Err(OrderError::Failed("the fraud check did not arrive".to_owned())),
    }

    // The pivot: from here on, the order cannot fail or be cancelled.
    let payment = capture(cx, hold).await?.into_inner();
    let shipped = all!(cx, parcel in parcels => {
        match child(cx, shipment(id.clone(), parcel.item)).await {
            Ok(_label) => Ok(true),
            Err(_) => {
                refund(cx, &payment, parcel.cents).await?;
                Ok(false)
            }
        }
    })
    .await?;

    let status = match (shipped.contains(&true), shipped.contains(&false)) {
        (true, false) => OrderStatus::Shipped,
        (true, true) => OrderStatus::PartlyShipped,
        (false, _) => OrderStatus::Refunded,
    };
    set_status(cx, &id, status).await.map_err(|error| OrderError::Failed(error.to_string()))?;
    Ok(status)
}
// ANCHOR_END: saga

/// The reason that an order was undone.
#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum OrderError {
    /// The provider said no, for example to a card without funds.
    #[error("the payment was refused: {0}")]
    PaymentRefused(String),
    /// The payment failed the fraud check.
    #[error("the payment failed the fraud check")]
    Fraud,
    /// The customer is not at fault: a service was down for too long, or rejected our API key.
    #[error("{0}")]
    Failed(String),
}

impl From<StepError<PaymentError>> for OrderError {
    fn from(error: StepError<PaymentError>) -> OrderError {
        match error.error() {
            Some(failure) if failure.is_refusal() => OrderError::PaymentRefused(failure.to_string()),
            _ => OrderError::Failed(error.to_string()),
        }
    }
}

/// Records why an order was undone. `error` is `None` if the customer or an operator stopped the order.
#[saga(version = 1, owner = "payments", labels(order_id: String = id))]
pub async fn close_order(cx: &mut Saga, id: String, error: Option<OrderError>) -> Result<(), PlainFailure> {
    let status = match error {
        Some(OrderError::PaymentRefused(_) | OrderError::Fraud) => OrderStatus::Declined,
        Some(OrderError::Failed(_)) => OrderStatus::Failed,
        None => OrderStatus::Cancelled,
    };
    set_status(cx, &id, status).await?;
    Ok(())
}
