//! Cancellation, deadlines and graceful shutdown.

use book_snippets::{Act, ApiError, ReservationId, Shop, TrackingNumber, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    CancelResult, ClientError, Engine, Handle, RunOutcome, Saga, SagaType, StepCx, StepError, StepOutput, UndoCx,
    decide::State,
    saga, sleep, step,
    store::MemoryStore,
    time::{days, millis, seconds},
};

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 3, initial_interval = "1ms"))]
pub async fn reserve(cx: &StepCx<Shop>) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), "lamp").await
}

pub async fn release(cx: &UndoCx<Shop>, _made: StepOutput<'_, ReservationId>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Shop>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), "order-7").await
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, PartialEq)]
#[error(transparent)]
pub struct Refusal(#[from] StepError<ApiError>);

#[saga(version = 1, owner = "support", deadline = "30d")]
pub async fn slow(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx).await?;
    sleep(cx, days(1)).await;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn shipped(cx: &mut Saga) -> Result<(), Refusal> {
    ship(cx).await?;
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

async fn start(store: &MemoryStore, shop: &Shop) -> Result<Engine<Shop>, Box<dyn Error>> {
    let engine = Engine::builder(Arc::new(store.clone()), shop.clone());
    Ok(engine.saga::<slow>().saga::<shipped>().saga::<late>().settings(settings()).start().await?)
}

async fn wait_for_state<S: SagaType>(run: &Handle<S>, state: State) -> Result<(), Box<dyn Error>> {
    while run.status().await?.state != state {
        tokio::time::sleep(millis(5)).await;
    }
    Ok(())
}

async fn cancel<S: SagaType>(run: &Handle<S>) -> Result<&'static str, ClientError> {
    let reply = match run.cancel("anna", "no longer needed").await? {
        CancelResult::Accepted | CancelResult::AlreadyUnwinding => "we are cancelling your order",
        CancelResult::PastPivot => "your order has already been shipped",
        _ => "your order is closed",
    };
    Ok(reply)
}

async fn cancelled(engine: &Engine<Shop>, shop: &Shop) -> Result<(), Box<dyn Error>> {
    let run = engine.start(slow()).await?;
    wait_for_state(&run, State::Waiting).await?;
    assert_eq!(run.cancel("anna", "no longer needed").await?, CancelResult::Accepted);
    let outcome = run.outcome().await?;
    assert_eq!(outcome, RunOutcome::Cancelled("cancelled by anna: no longer needed".to_owned()));
    assert_eq!(run.cancel("anna", "again").await?, CancelResult::AlreadyEnded(State::Cancelled));
    assert!(shop.mock.effects().is_empty());

    let run = engine.start(shipped()).await?;
    wait_for_state(&run, State::Waiting).await?;
    assert_eq!(run.cancel("anna", "too late").await?, CancelResult::PastPivot);
    assert_eq!(cancel(&run).await?, "your order has already been shipped");
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));

    shop.mock.script("release", &[Act::Hang]);
    let run = engine.start(slow()).await?;
    wait_for_state(&run, State::Waiting).await?;
    assert_eq!(run.cancel("anna", "no longer needed").await?, CancelResult::Accepted);
    wait_for_state(&run, State::Unwinding).await?;
    assert_eq!(run.cancel("ben", "me too").await?, CancelResult::AlreadyUnwinding);
    Ok(())
}

async fn past_the_deadline(engine: &Engine<Shop>) -> Result<(), Box<dyn Error>> {
    let run = engine.start(late()).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Cancelled("the saga's deadline passed".to_owned()));
    Ok(())
}

async fn handed_over() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (MemoryStore::new(), Shop::default());
    shop.mock.script("ship", &[Act::Hang]);
    let first = start(&store, &shop).await?;
    let run = first.start(shipped()).await?;
    while shop.mock.sent().is_empty() {
        tokio::time::sleep(millis(5)).await;
    }
    assert!(first.stop(millis(20)).await); // interrupts the attempt after 20 ms and releases the run

    let second = start(&store, &shop).await?;
    let run = second.run::<shipped>(run.id()).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    assert_eq!(shop.mock.sent(), ["ship", "ship"]); // retried under the same key
    assert_eq!(shop.mock.effects(), ["ship"]);
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (MemoryStore::new(), Shop::default());
    let engine = start(&store, &shop).await?;
    past_the_deadline(&engine).await?;
    tokio::time::timeout(seconds(20), cancelled(&engine, &shop)).await??;
    handed_over().await
}

#[test]
fn cancels_deadlines_and_shutdowns_behave_as_documented() -> Result<(), Box<dyn Error>> {
    main()
}
