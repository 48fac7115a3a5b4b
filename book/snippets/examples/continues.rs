//! A new version that continues open runs, and a replay of their exported journals.

use book_snippets::{Gateway, GatewayError, export_open_runs, settings, wait_for_state};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, RunOutcome, Saga, Signal, StepCx, StepError, StepOutput, UndoCx, decide::State, replay, saga, signal,
    since, step, store::MemoryStore, time::seconds,
};

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("reserve", cx.key()).await
}

pub async fn release(cx: &UndoCx<Gateway>, _made: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("release", cx.effect_key()).await
}

#[step(read_only, idempotent)]
pub async fn screen(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().query("screen").await
}

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("ship", cx.key()).await
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

// ANCHOR: versions
pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, StepError<GatewayError>> {
        reserve(cx).await?;
        signal::<Packed>(cx).forever().await;
        ship(cx).await?;
        Ok(cents)
    }
}

#[saga(version = 2, owner = "shop", continues = v1::order)]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, StepError<GatewayError>> {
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
    pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, StepError<GatewayError>> {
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
    let (store, gateway) = (Arc::new(MemoryStore::new()), Gateway::default());
    let builder = || Engine::builder(store.clone(), gateway.clone()).settings(settings());
    let engine = builder().saga::<v1::order>().start().await?;
    let old = engine.start(v1::order(250_000)).await?;
    wait_for_state(&old, State::Waiting).await?;
    assert!(engine.stop(seconds(10)).await);
    let journals = export_open_runs(&store).await?;

    // ANCHOR: replay
    let replayed = replay::<order>(&journals).run()?;
    assert_eq!(replayed, 1);
    // ANCHOR_END: replay
    let mismatch = replay::<by_value::order>(&journals).run().err().ok_or("the replay should fail")?.to_string();
    assert!([old.key(), "screen", "reserve"].iter().all(|name| mismatch.contains(name)), "{mismatch}");

    let engine = builder().saga::<order>().start().await?; // without `v1::order`
    old.send(Packed).await?;
    assert_eq!(old.outcome().await?, RunOutcome::Completed(250_000));
    assert_eq!(gateway.sent(), ["reserve", "ship"]);
    let new = engine.start(order(900)).await?;
    new.send(Packed).await?;
    assert_eq!(new.outcome().await?, RunOutcome::Completed(900));
    assert_eq!(gateway.sent()[2..], ["screen", "reserve", "ship"]);
    Ok(())
}

#[test]
fn a_new_version_continues_an_open_run() -> Result<(), Box<dyn Error>> {
    main()
}
