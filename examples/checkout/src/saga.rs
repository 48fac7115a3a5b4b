//! The saga, and the environment of its steps.

// ANCHOR: saga
use crate::orders::{confirm, create_order, reserve_stock};
use crate::payments::charge;
use serde::{Deserialize, Serialize};
use typed_sagas::contract::Class;
use typed_sagas::{Defaults, EngineBuilder, Environment, Failure, PlainFailure, Saga, StepError, saga};

#[derive(Debug, Serialize, Deserialize, thiserror::Error)]
pub enum CheckoutError {
    #[error("the cart already has an order")]
    AlreadyOrdered,
    #[error("the article is sold out")]
    SoldOut,
    #[error("the payment was declined")]
    Declined,
    #[error("the checkout has failed")]
    Failed,
}

/// Returns the ID of the payment.
#[saga(version = 1, owner = "shop")]
pub async fn place_order(cx: &mut Saga, cart: i64, card: String) -> Result<String, CheckoutError> {
    let order = create_order(cx, cart).await.map_err(if_refused(CheckoutError::AlreadyOrdered))?;
    reserve_stock(cx, &order).await.map_err(if_refused(CheckoutError::SoldOut))?;
    let payment = charge(cx, &order, &card).await.map_err(if_refused(CheckoutError::Declined))?;
    confirm(cx, cart, &payment).await.map_err(|_| CheckoutError::Failed)?;
    Ok(payment.into_inner())
}

/// A step also fails if an outage outlasts its retries, which is not the customer's fault.
fn if_refused(reason: CheckoutError) -> impl FnOnce(StepError<PlainFailure>) -> CheckoutError {
    |error| match error {
        StepError::Failed(failure) if failure.class() == Class::Refused => reason,
        _ => CheckoutError::Failed,
    }
}

/// Each step gets the field whose type its `StepCx` names.
#[derive(Environment)]
pub struct Services {
    pub database: saga_diesel_async::Database,
    pub stripe: stripe::Client,
}

pub fn register(builder: EngineBuilder<Services>) -> EngineBuilder<Services> {
    builder.defaults(Defaults::V1).saga::<place_order>()
}
// ANCHOR_END: saga
