//! Cancellation, deadlines and graceful shutdown.

use book_snippets::{Act, Gateway, GatewayError, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    CancelAnswer, Engine, Handle, Made, RunOutcome, Saga, SagaType, StepCx, StepError, UndoCx,
    decide::State,
    saga, sleep, step,
    store::MemoryStore,
    time::{days, millis, seconds},
};

#[step(compensable(undo = release), idempotent(key), retry(times = 3, base = "1ms"))]
pub async fn reserve(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("reserve", cx.key()).await
}

pub async fn release(cx: &UndoCx<Gateway>, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("release", cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn publish(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("publish", cx.key()).await
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, PartialEq)]
#[error(transparent)]
pub struct Refusal(#[from] StepError<GatewayError>);

#[saga(version = 1, owner = "support", deadline = "30d")]
pub async fn slow(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx).await?;
    sleep(cx, days(1)).await;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn published(cx: &mut Saga) -> Result<(), Refusal> {
    publish(cx).await?;
    sleep(cx, millis(800)).await;
    Ok(())
}

/// Sleeps past its deadline on purpose.
#[saga(version = 1, owner = "support", deadline = "50ms", allow(outlasts_deadline))]
pub async fn late(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx).await?;
    sleep(cx, days(1)).await;
    Ok(())
}

async fn start(store: &MemoryStore, gateway: &Gateway) -> Result<Engine<Gateway>, Box<dyn Error>> {
    let engine = Engine::builder(Arc::new(store.clone()), gateway.clone());
    Ok(engine.saga::<slow>().saga::<published>().saga::<late>().settings(settings()).start().await?)
}

async fn wait_for_state<S: SagaType>(run: &Handle<S>, state: State) -> Result<(), Box<dyn Error>> {
    while run.status().await?.state != state {
        tokio::time::sleep(millis(5)).await;
    }
    Ok(())
}

async fn cancelled(engine: &Engine<Gateway>, gateway: &Gateway) -> Result<(), Box<dyn Error>> {
    // ANCHOR: cancel
    let run = engine.start(slow()).await?;
    wait_for_state(&run, State::Waiting).await?;
    assert_eq!(run.cancel("anna", "no longer needed").await?, CancelAnswer::Accepted);
    let outcome = run.outcome().await?;
    assert_eq!(outcome, RunOutcome::Cancelled("cancelled by anna: no longer needed".to_owned()));
    assert_eq!(run.cancel("anna", "again").await?, CancelAnswer::AlreadyEnded(State::Cancelled));
    assert!(gateway.effects().is_empty());

    let run = engine.start(published()).await?;
    wait_for_state(&run, State::Waiting).await?;
    assert_eq!(run.cancel("anna", "too late").await?, CancelAnswer::PastPivot);
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    // ANCHOR_END: cancel

    gateway.script("release", &[Act::Hang]);
    let run = engine.start(slow()).await?;
    wait_for_state(&run, State::Waiting).await?;
    assert_eq!(run.cancel("anna", "no longer needed").await?, CancelAnswer::Accepted);
    wait_for_state(&run, State::Unwinding).await?;
    assert_eq!(run.cancel("ben", "me too").await?, CancelAnswer::AlreadyUnwinding);
    Ok(())
}

async fn past_the_deadline(engine: &Engine<Gateway>) -> Result<(), Box<dyn Error>> {
    let run = engine.start(late()).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Cancelled("the saga's deadline passed".to_owned()));
    Ok(())
}

async fn handed_over() -> Result<(), Box<dyn Error>> {
    let (store, gateway) = (MemoryStore::new(), Gateway::default());
    gateway.script("publish", &[Act::Hang]);
    // ANCHOR: stop
    let first = start(&store, &gateway).await?;
    let run = first.start(published()).await?;
    while gateway.sent().is_empty() {
        tokio::time::sleep(millis(5)).await;
    }
    assert!(first.stop(millis(20)).await); // interrupts the attempt after 20 ms and releases the run

    let second = start(&store, &gateway).await?;
    let run = second.run::<published>(run.run()).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    assert_eq!(gateway.sent(), ["publish", "publish"]); // retried under the same key
    // ANCHOR_END: stop
    assert_eq!(gateway.effects(), ["publish"]);
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, gateway) = (MemoryStore::new(), Gateway::default());
    let engine = start(&store, &gateway).await?;
    past_the_deadline(&engine).await?;
    tokio::time::timeout(seconds(20), cancelled(&engine, &gateway)).await??;
    handed_over().await
}

#[test]
fn cancels_deadlines_and_shutdowns_behave_as_documented() -> Result<(), Box<dyn Error>> {
    main()
}
