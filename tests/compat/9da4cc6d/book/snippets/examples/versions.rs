//! Changing a saga while a run of its old version is open.

use book_snippets::{Gateway, GatewayError, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    BuildError, Engine, Saga, Signal, StepCx, StepError,
    decide::State,
    saga, signal, step,
    store::MemoryStore,
    time::{days, millis},
};

#[step(irreversible, idempotent(key))]
pub async fn publish(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("publish", cx.key()).await
}

#[step(read_only, idempotent)]
pub async fn proofread(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().query("proofread").await
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
#[error(transparent)]
pub struct Refusal(#[from] StepError<GatewayError>);

pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "support")]
    pub async fn issue(cx: &mut Saga) -> Result<(), Refusal> {
        let _ = signal::<Go>(cx).within(days(1)).await;
        publish(cx).await?;
        Ok(())
    }
}

pub mod changed {
    use super::*;

    #[saga(version = 1, owner = "support")] // a new body under the old version
    pub async fn issue(cx: &mut Saga) -> Result<(), Refusal> {
        let _ = signal::<Go>(cx).within(days(1)).await;
        proofread(cx).await?;
        publish(cx).await?;
        Ok(())
    }
}

pub mod v2 {
    use super::*;

    #[saga(version = 2, owner = "support")]
    pub async fn issue(cx: &mut Saga) -> Result<(), Refusal> {
        let _ = signal::<Go>(cx).within(days(1)).await;
        proofread(cx).await?;
        publish(cx).await?;
        Ok(())
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, gateway) = (Arc::new(MemoryStore::new()), Gateway::default());
    let engine = Engine::builder(store.clone(), gateway.clone()).settings(settings());
    let engine = engine.saga::<v1::issue>().start().await?;
    let run = engine.start(v1::issue()).await?;
    while run.status().await?.state != State::Waiting {
        tokio::time::sleep(millis(5)).await;
    }
    assert!(engine.stop(millis(100)).await);

    let refused = Engine::builder(store.clone(), gateway.clone()).saga::<changed::issue>().start().await;
    assert!(matches!(refused, Err(BuildError::ChangedDefinition { version: 1, open: 1, .. })));

    let newer = Engine::builder(store.clone(), gateway.clone()).settings(settings());
    let newer = newer.saga::<v2::issue>().start().await?;
    run.send(Go).await?;
    let why = run.status().await?.why.unwrap_or_default();
    assert!(why.starts_with("no running worker has issue v1 with fingerprint"), "{why}");
    assert!(newer.stop(millis(100)).await);

    // ANCHOR: both
    let both = Engine::builder(store, gateway.clone()).settings(settings());
    let both = both.saga::<v1::issue>().saga::<v2::issue>().start().await?;
    let _ = both.run::<v1::issue>(run.run()).await?.outcome().await?;
    assert_eq!(gateway.sent(), ["publish"]); // the open run kept its original body
    let run = both.start(v2::issue()).await?;
    run.send(Go).await?;
    let _ = run.outcome().await?;
    assert_eq!(gateway.sent(), ["publish", "proofread", "publish"]);
    // ANCHOR_END: both
    Ok(())
}

#[test]
fn an_open_run_keeps_its_version() -> Result<(), Box<dyn Error>> {
    main()
}
