//! Changing a saga while a run of its old version is open.

use book_snippets::{ApiError, Shop, TrackingNumber, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    BuildError, Defaults, Engine, Saga, Signal, StepCx, StepError,
    decide::State,
    saga, signal, step,
    store::MemoryStore,
    time::{days, millis},
};

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Shop>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), "order-1").await
}

#[step(read_only, idempotent)]
pub async fn price(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().warehouse.price("book").await
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
#[error(transparent)]
pub struct Refusal(#[from] StepError<ApiError>);

pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
        let _ = signal::<Packed>(cx).within(days(1)).await;
        ship(cx).await?;
        Ok(())
    }
}

pub mod changed {
    use super::*;

    #[saga(version = 1, owner = "shop")] // a new body under the old version
    pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
        let _ = signal::<Packed>(cx).within(days(1)).await;
        price(cx).await?;
        ship(cx).await?;
        Ok(())
    }
}

pub mod v2 {
    use super::*;

    #[saga(version = 2, owner = "shop")]
    pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
        let _ = signal::<Packed>(cx).within(days(1)).await;
        price(cx).await?;
        ship(cx).await?;
        Ok(())
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (Arc::new(MemoryStore::new()), Shop::default());
    let engine = Engine::builder(store.clone(), shop.clone()).settings(settings());
    let engine = engine.saga::<v1::order>().start().await?;
    let run = engine.start(v1::order()).await?;
    while run.status().await?.state != State::Waiting {
        tokio::time::sleep(millis(5)).await;
    }
    assert!(engine.stop(millis(100)).await);

    let refused = Engine::builder(store.clone(), shop.clone()).saga::<changed::order>().start().await;
    assert!(matches!(refused, Err(BuildError::ChangedDefinition { version: 1, open: 1, .. })));

    let newer = Engine::builder(store.clone(), shop.clone()).settings(settings());
    let newer = newer.saga::<v2::order>().start().await?;
    run.send(Packed).await?;
    let why = run.status().await?.why.unwrap_or_default();
    assert!(why.starts_with("no running worker has order v1 with fingerprint"), "{why}");
    assert!(newer.stop(millis(100)).await);

    let both = Engine::builder(store, shop.clone()).defaults(Defaults::V1).settings(settings());
    let both = both.saga::<v1::order>().saga::<v2::order>().start().await?;
    let _ = both.run::<v1::order>(run.id()).await?.outcome().await?;
    assert_eq!(shop.mock.sent(), ["ship"]); // the open run kept its original body
    let run = both.start(v2::order()).await?;
    run.send(Packed).await?;
    let _ = run.outcome().await?;
    assert_eq!(shop.mock.sent(), ["ship", "price", "ship"]);
    Ok(())
}

#[test]
fn an_open_run_keeps_its_version() -> Result<(), Box<dyn Error>> {
    main()
}
