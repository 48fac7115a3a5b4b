//! The cheat sheet: one saga with its steps, an engine that runs it, and a simulation.

// ANCHOR: saga
use book_snippets::{ApiError, PaymentId, ReservationId, Shop, TrackingNumber}; // your own clients and types
use serde::{Deserialize, Serialize};
use typed_sagas::{CheckResult, prelude::*};

// A hold. A successful run must consume or undo it.
#[step(compensable(undo = release), idempotent(key), provisional)]
async fn reserve(cx: &StepCx<Shop>, item: &str) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), item).await
}

// An undo must succeed even if the effect does not exist.
async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}

// The refund needs the payment's ID, so a check finds it after a lost reply.
#[step(
    compensable(undo = refund, needs = output),
    verifiable(check = find_payment),
    idempotent(key),
    once(payment = order) // one payment for each order, across all runs
)]
async fn charge(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}

async fn refund(cx: &UndoCx<Shop>, payment: &PaymentId) -> Result<(), ApiError> {
    cx.env().payments.refund(cx.undo_key(), payment).await
}

async fn find_payment(cx: &StepCx<Shop>) -> Result<CheckResult<PaymentId>, ApiError> {
    let payment = cx.env().payments.find_payment(cx.effect_key()).await?;
    Ok(payment.map_or(CheckResult::NotApplied, CheckResult::Applied))
}

// The pivot. It consumes the reservation.
#[step(irreversible, idempotent(key))]
async fn ship(cx: &StepCx<Shop>, order: &str, _stock: Done<reserve>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), order).await
}

#[derive(Clone, Serialize, Deserialize, Signal)]
struct Packed;

#[saga(version = 1, owner = "shop")]
async fn checkout(cx: &mut Saga, order: String, item: String) -> Result<TrackingNumber, PlainFailure> {
    let stock = reserve(cx, &item).await?;
    charge(cx, &order, 1_500).await?;
    if signal::<Packed>(cx).within(days(2)).await.is_none() {
        return Err(PlainFailure::refused("not packed in time")); // refunds, then releases
    }
    Ok(ship(cx, &order, stock).await?.into_inner())
}
// ANCHOR_END: saga

// ANCHOR: engine
use std::{error::Error, sync::Arc};
use typed_sagas::{Defaults, Notifier};

async fn sell(shop: Shop, path: &str, pager: impl Notifier) -> Result<bool, Box<dyn Error>> {
    let engine = Engine::builder(Arc::new(SqliteStore::open(path)?), shop)
        .defaults(Defaults::V1) // without it, an outage of 3 seconds fails a step
        .saga::<checkout>() // once for each saga
        .notify(pager) // tells the owner about reviews
        .start()
        .await?;
    // A second start with this run key returns the same run.
    let run = engine.start(checkout("order-1".into(), "book".into())).key("order-1").await?;
    run.send(Packed).await?;
    let outcome = run.outcome().await?;
    engine.stop(seconds(10)).await; // at shutdown
    Ok(matches!(outcome, RunOutcome::Completed(_)))
}
// ANCHOR_END: engine

// ANCHOR: simulation
#[test]
fn checkout_survives_faults() {
    let summary = typed_sagas::simulate::explore(|| checkout("order-1".into(), "book".into()))
        .defaults(Defaults::V1)
        .environment(|_| Shop::default()) // fakes that do no I/O
        .signal(Packed)
        .faults(1)
        .prove();
    assert!(summary.never_ran.is_empty(), "{summary}");
}
// ANCHOR_END: simulation

struct NoPager;

impl Notifier for NoPager {
    async fn notify(&self, _notice: &typed_sagas::Notice) -> Result<(), typed_sagas::NotifyError> {
        Ok(())
    }
}

#[tokio::test]
async fn the_engine_ships_a_packed_order() -> Result<(), Box<dyn Error>> {
    let (folder, shop) = (tempfile::tempdir()?, Shop::default());
    assert!(sell(shop.clone(), &folder.path().join("shop.db").to_string_lossy(), NoPager).await?);
    assert_eq!(shop.mock.sent(), ["reserve", "charge", "ship"]);
    Ok(())
}
