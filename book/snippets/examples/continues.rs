//! A new version that continues open runs, and a replay of their exported journals.

use book_snippets::{ApiError, ReservationId, Shop, TrackingNumber, export_open_runs, settings, wait_for_state};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, RunOutcome, Saga, Signal, StepCx, StepError, UndoCx, decide::State, replay, saga, signal, since, step,
    store::MemoryStore, time::seconds,
};

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<Shop>) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), "piano").await
}

pub async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}

#[step(read_only, idempotent)]
pub async fn screen(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().mock.query("screen").await
}

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Shop>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), "order-1").await
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, StepError<ApiError>> {
        reserve(cx).await?;
        signal::<Packed>(cx).forever().await;
        ship(cx).await?;
        Ok(cents)
    }
}

// ANCHOR: versions
#[saga(version = 2, owner = "shop", continues = v1::order)]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, StepError<ApiError>> {
    if since(cx, 2).await {
        screen(cx).await?; // skipped by runs that started under version 1
    }
    reserve(cx).await?;
    signal::<Packed>(cx).forever().await;
    ship(cx).await?;
    Ok(cents)
}
// ANCHOR_END: versions

/// A version that compiles, but cannot replay an open run of a large order.
pub mod by_value {
    use super::*;

    #[saga(version = 2, owner = "shop", continues = v1::order)]
    pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, StepError<ApiError>> {
        if cents > 100_000 {
            screen(cx).await?;
        }
        reserve(cx).await?;
        signal::<Packed>(cx).forever().await;
        ship(cx).await?;
        Ok(cents)
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (Arc::new(MemoryStore::new()), Shop::default());
    let builder = || Engine::builder(store.clone(), shop.clone()).settings(settings());
    let engine = builder().saga::<v1::order>().start().await?;
    let old = engine.start(v1::order(250_000)).await?;
    wait_for_state(&old, State::Waiting).await?;
    assert!(engine.stop(seconds(10)).await);
    let journals = export_open_runs(&store).await?;

    // ANCHOR: replay
    let replayed = replay::<order>(&journals).run()?;
    // ANCHOR_END: replay
    assert_eq!(replayed, 1);
    let mismatch = replay::<by_value::order>(&journals).run().err().ok_or("the replay should fail")?.to_string();
    assert!([old.key(), "screen", "reserve"].iter().all(|name| mismatch.contains(name)), "{mismatch}");

    let engine = builder().saga::<order>().start().await?; // without `v1::order`
    old.send(Packed).await?;
    assert_eq!(old.outcome().await?, RunOutcome::Completed(250_000));
    assert_eq!(shop.mock.sent(), ["reserve", "ship"]);
    let new = engine.start(order(900)).await?;
    new.send(Packed).await?;
    assert_eq!(new.outcome().await?, RunOutcome::Completed(900));
    assert_eq!(shop.mock.sent()[2..], ["screen", "reserve", "ship"]);
    Ok(())
}

#[test]
fn a_new_version_continues_an_open_run() -> Result<(), Box<dyn Error>> {
    main()
}
