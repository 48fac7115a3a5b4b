//! An order that waits for the customer's bank transfer.

use book_snippets::{ApiError, Shop, TrackingNumber, reserve, ship};
use serde::{Deserialize, Serialize};
use std::error::Error;
use typed_sagas::prelude::*;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum OrderError {
    #[error("the order was not paid in time")]
    Unpaid,
    #[error(transparent)]
    Step(#[from] StepError<ApiError>),
}

// ANCHOR: saga
#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Paid;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, id: String, item: String) -> Result<TrackingNumber, OrderError> {
    reserve(cx, &item).await?;
    let Some(Paid) = signal::<Paid>(cx).within(days(3)).await else {
        return Err(OrderError::Unpaid); // undoes `reserve`
    };
    Ok(ship(cx, &id).await?.into_inner())
}
// ANCHOR_END: saga

pub async fn on_transfer(client: &Client, transfer_id: &str) -> Result<(), Box<dyn Error>> {
    // ANCHOR: send
    let run = client.find::<order>("order-42").await?.ok_or("no such order")?;
    run.send_once(transfer_id, Paid).await?;
    // ANCHOR_END: send
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use typed_sagas::store::VirtualClock;

    #[tokio::test(start_paused = true)]
    async fn only_a_paid_order_is_shipped() -> Result<(), Box<dyn Error>> {
        let (store, shop) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Shop::default());
        let engine = Engine::builder(store, shop.clone()).saga::<order>().start().await?;
        let run = engine.start(order("42".to_owned(), "lamp".to_owned())).key("order-42").await?;
        on_transfer(&engine, "transfer-7").await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
        on_transfer(&engine, "transfer-7").await?; // a repeat succeeds even after the end

        let run = engine.start(order("43".to_owned(), "lamp".to_owned())).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Refused(OrderError::Unpaid));
        assert_eq!(shop.mock.sent(), ["reserve", "ship", "reserve", "release"]);
        Ok(())
    }
}
