//! `requires`, `provisional`, `keeps` and `once`.

use book_snippets::{Act, ApiError, PaymentId, ReservationId, Shop, TrackingNumber, run_in_shop};
use std::error::Error;
use typed_sagas::{Done, Duplicate, RunId, Saga, StepCx, StepError, UndoCx, decide::State, saga, step};

// ANCHOR: once
#[step(compensable(undo = cancel_payment), idempotent(key), once(payment = order))]
pub async fn charge(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}

async fn cancel_payment(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}
// ANCHOR_END: once

// ANCHOR: duplicate
/// Returns the run that has already charged the order, if there is one.
#[saga(version = 1, owner = "billing")]
pub async fn collect(cx: &mut Saga, order: String, cents: u64) -> Result<Option<RunId>, StepError<ApiError>> {
    match charge(cx, &order, cents).or_duplicate().await? {
        Ok(_payment) => Ok(None),
        Err(Duplicate { run, .. }) => Ok(Some(run)),
    }
}
// ANCHOR_END: duplicate

// ANCHOR: provisional
#[step(compensable(undo = release), idempotent(key), provisional)]
pub async fn reserve(cx: &StepCx<Shop>, item: &str) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), item).await
}

async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}
// ANCHOR_END: provisional

// ANCHOR: requires
#[step(irreversible, idempotent(key), requires(charge))]
pub async fn ship(cx: &StepCx<Shop>, order: &str, _stock: Done<reserve>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), order).await
}

#[saga(version = 1, owner = "shop", keeps(charge if ship))]
pub async fn sell(cx: &mut Saga, order: String, item: String, cents: u64) -> Result<(), StepError<ApiError>> {
    let stock = reserve(cx, &item).await?;
    charge(cx, &order, cents).await?;
    ship(cx, &order, stock).await?;
    Ok(())
}
// ANCHOR_END: requires

/// A second way to pay, which shares the claims of `charge`.
#[step(compensable(undo = cancel_payment), idempotent(key), once(payment = order))]
pub async fn debit(cx: &StepCx<Shop>, order: &str) -> Result<PaymentId, ApiError> {
    cx.env().mock.post("debit", cx.key(), order).await.map(PaymentId)
}

#[step(irreversible, idempotent(key), requires(charge | debit))]
pub async fn ship_paid(cx: &StepCx<Shop>, order: &str, _stock: Done<reserve>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), order).await
}

#[saga(version = 1, owner = "shop", keeps(charge if ship_paid, debit if ship_paid))]
pub async fn sell_with_fallback(cx: &mut Saga, order: String) -> Result<(), StepError<ApiError>> {
    let stock = reserve(cx, "lamp").await?;
    if charge(cx, &order, 1_500).await.is_err() {
        debit(cx, &order).await?;
    }
    ship_paid(cx, &order, stock).await?;
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let run = run_in_shop(sell_with_fallback("order-1".to_owned()), &[("charge", &[Act::Refuse])]).await?;
    assert_eq!(run.status.state, State::Completed);
    assert_eq!(run.effects, ["reserve", "debit", "ship"]);
    Ok(())
}

#[test]
fn a_debit_gets_the_claim_of_a_declined_charge_and_meets_the_requirement() -> Result<(), Box<dyn Error>> {
    main()
}

#[tokio::test]
async fn an_order_that_was_sold_is_not_charged_again() -> Result<(), Box<dyn Error>> {
    use typed_sagas::{Engine, MemoryStore, RunOutcome};

    let shop = Shop::default();
    let engine = Engine::builder(std::sync::Arc::new(MemoryStore::new()), shop.clone());
    let engine = engine.saga::<sell>().saga::<collect>().settings(book_snippets::settings()).start().await?;
    let sale = engine.start(sell("order-1".to_owned(), "lamp".to_owned(), 1_500)).await?;
    assert_eq!(sale.outcome().await?, RunOutcome::Completed(()));
    for (order, earlier) in [("order-1", Some(sale.id())), ("order-2", None)] {
        let run = engine.start(collect(order.to_owned(), 1_500)).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(earlier));
    }
    assert_eq!(shop.mock.sent(), ["reserve", "charge", "ship", "charge"]);
    Ok(())
}
