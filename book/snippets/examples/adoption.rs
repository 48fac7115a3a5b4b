//! Adopting a workflow that has started in another system.

use book_snippets::{ApiError, PaymentId, ReservationId, Shop, operator, reserve, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::operator::Role;
use typed_sagas::prelude::*;

#[step(compensable(undo = cancel_payment), idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), "order-17", cents).await
}

async fn cancel_payment(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Shipped;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<(), StepError<ApiError>> {
    reserve(cx, "book").await?;
    charge(cx, cents).await?;
    signal::<Shipped>(cx).forever().await;
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (Arc::new(MemoryStore::new()), Shop::default());
    shop.warehouse.reserve("hold-17", "book").await?;
    shop.payments.charge("pay-17", "order-17", 1500).await?;
    let engine = Engine::builder(store.clone(), shop.clone()).settings(settings()).saga::<order>().start().await?;
    let admin = operator(&store, "ada", Role::Admin);

    // ANCHOR: adopt
    let adoption = engine
        .adopt(order(1500))
        .key("order-17")
        .applied::<reserve>(&ReservationId(7), "hold-17", "completed in the old history")
        .sent::<charge>("pay-17", "scheduled in the old history");
    let adopted = adoption.by(&admin, "the old workflow is terminated").await?;
    // ANCHOR_END: adopt

    let run = engine.run::<order>(adopted.map_err(|refused| refused.to_string())?).await?;
    run.send(Shipped).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    assert_eq!(shop.mock.sent(), ["reserve", "charge", "charge"]);
    assert_eq!(shop.mock.effects(), ["reserve", "charge"]);
    Ok(())
}

#[test]
fn an_adopted_run_repeats_no_effect() -> Result<(), Box<dyn Error>> {
    main()
}
