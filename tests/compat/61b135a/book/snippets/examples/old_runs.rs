//! Open runs are exported and replayed against new bodies, and a new version takes them over.
#![allow(missing_docs)]

use book_snippets::{Gateway, GatewayError, person, settings, until};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, Made, RunOutcome, Saga, Signal, StepCx, StepError, UndoCx,
    decide::State,
    operator::{Role, open_states},
    replay, saga, signal, since, step,
    store::{MemoryStore, RunFilter},
    time::seconds,
};

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("reserve", cx.key()).await
}

pub async fn release(cx: &UndoCx<Gateway>, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().take_back("release", cx.effect_key()).await
}

#[step(read_only, idempotent)]
pub async fn screen(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().look("screen").await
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
        screen(cx).await?; // not in runs that began under version 1
    }
    reserve(cx).await?;
    signal::<Packed>(cx).forever().await;
    ship(cx).await?;
    Ok(cents)
}
// ANCHOR_END: versions

/// It compiles, and an open run of a large order does not fit it.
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

/// What `saga run journal --open` prints.
async fn export(store: &Arc<MemoryStore>) -> Result<String, Box<dyn Error>> {
    let (ada, open) = (person(store, "ada", Role::Admin), RunFilter { states: open_states(), ..RunFilter::default() });
    let mut export = ada.export(open, "to test version 2").await?.map_err(|refused| refused.to_string())?;
    let lines: Result<Vec<String>, _> = export.next(100).await?.iter().map(|run| run.to_line()).collect();
    Ok(lines?.join("\n"))
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, gateway) = (Arc::new(MemoryStore::new()), Gateway::default());
    let builder = || Engine::builder(store.clone(), gateway.clone()).settings(settings());
    let engine = builder().saga::<v1::order>().start().await?;
    let old = engine.start(v1::order(250_000)).await?;
    until(&old, State::Waiting).await?;
    assert!(engine.stop(seconds(10)).await);
    let journals = export(&store).await?;

    // ANCHOR: replay
    let replayed = replay::<order>(&journals).run()?;
    assert_eq!(replayed, 1);
    // ANCHOR_END: replay
    let misfit = replay::<by_value::order>(&journals).run().err().ok_or("the run does not fit")?.to_string();
    assert!([old.key(), "screen", "reserve"].iter().all(|word| misfit.contains(word)), "{misfit}");

    // ANCHOR: continued
    let engine = builder().saga::<order>().start().await?; // without `v1::order`
    old.send(Packed).await?;
    assert_eq!(old.outcome().await?, RunOutcome::Completed(250_000));
    assert_eq!(gateway.sent(), ["reserve", "ship"]);
    // ANCHOR_END: continued
    let new = engine.start(order(900)).await?;
    new.send(Packed).await?;
    assert_eq!(new.outcome().await?, RunOutcome::Completed(900));
    assert_eq!(gateway.sent()[2..], ["screen", "reserve", "ship"]);
    Ok(())
}

#[test]
fn it_runs() -> Result<(), Box<dyn Error>> {
    main()
}
