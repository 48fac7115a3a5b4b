//! A saga that runs another one as a child: it waits for it, and takes it along when it is undone.
#![allow(missing_docs)]

use book_snippets::{Gateway, GatewayError, Told, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{Engine, Made, RunOutcome, Saga, StepCx, StepError, UndoCx, child, saga, step, store::MemoryStore};

#[step(compensable(undo = give_back), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    cx.env().apply("charge", cx.key()).await
}

pub async fn give_back(cx: &UndoCx<Gateway>, _cents: u64, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().take_back("give back", cx.effect_key()).await
}

#[step(compensable(undo = cancel_flight), idempotent(key))]
pub async fn book_flight(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("flight", cx.key()).await
}

pub async fn cancel_flight(cx: &UndoCx<Gateway>, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().take_back("cancel flight", cx.effect_key()).await
}

// ANCHOR: sagas
#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga, cents: u64) -> Result<u64, StepError<GatewayError>> {
    Ok(charge(cx, cents).await?.into_inner())
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum NoTrip {
    #[error("the flight: {0}")]
    Flight(#[from] StepError<GatewayError>),
    #[error("the payment: {0}")]
    Payment(#[from] StepError<StepError<GatewayError>>),
}

#[saga(version = 1, owner = "travel desk")]
pub async fn trip(cx: &mut Saga, cents: u64) -> Result<u64, NoTrip> {
    let receipt = child(cx, payment(cents)).await?;
    book_flight(cx).await?;
    Ok(receipt)
}
// ANCHOR_END: sagas

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let gateway = Gateway::default();
    // ANCHOR: engine
    let engine = Engine::builder(Arc::new(MemoryStore::new()), gateway.clone());
    let engine = engine.saga::<trip>().saga::<payment>().settings(settings()).start().await?;
    // ANCHOR_END: engine
    // ANCHOR: run
    let run = engine.start(trip(9_900)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    assert_eq!(gateway.effects().len(), 2);

    gateway.tell("flight", &[Told::Refuse]);
    let run = engine.start(trip(9_900)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Refused(NoTrip::Flight(_))));
    assert_eq!(gateway.effects().len(), 2); // the second run's charge was given back

    let paid = engine.find::<payment>(&format!("{}:0:payment", run.run())).await?;
    let paid = paid.ok_or("the child has a run of its own")?.outcome().await?;
    assert!(matches!(paid, RunOutcome::Cancelled(why) if why.starts_with("cancelled by its parent")));
    // ANCHOR_END: run
    Ok(())
}

#[test]
fn it_runs() -> Result<(), Box<dyn Error>> {
    main()
}
