//! A child saga that is undone together with its parent.

use book_snippets::{Act, Gateway, GatewayError, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{Engine, Made, RunOutcome, Saga, StepCx, StepError, UndoCx, child, saga, step, store::MemoryStore};

#[step(compensable(undo = refund), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    cx.env().apply("charge", cx.key()).await
}

pub async fn refund(cx: &UndoCx<Gateway>, _cents: u64, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("refund", cx.effect_key()).await
}

#[step(compensable(undo = cancel_flight), idempotent(key))]
pub async fn book_flight(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("flight", cx.key()).await
}

pub async fn cancel_flight(cx: &UndoCx<Gateway>, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("cancel flight", cx.effect_key()).await
}

// ANCHOR: sagas
#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga, cents: u64) -> Result<u64, StepError<GatewayError>> {
    Ok(charge(cx, cents).await?.into_inner())
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum TripError {
    #[error("the flight: {0}")]
    Flight(#[from] StepError<GatewayError>),
    #[error("the payment: {0}")]
    Payment(#[from] StepError<StepError<GatewayError>>),
}

#[saga(version = 1, owner = "travel")]
pub async fn trip(cx: &mut Saga, cents: u64) -> Result<u64, TripError> {
    let receipt = child(cx, payment(cents)).await?;
    book_flight(cx).await?;
    Ok(receipt)
}
// ANCHOR_END: sagas

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let gateway = Gateway::default();
    let engine = Engine::builder(Arc::new(MemoryStore::new()), gateway.clone());
    let engine = engine.saga::<trip>().saga::<payment>().settings(settings()).start().await?;
    let run = engine.start(trip(9_900)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    assert_eq!(gateway.effects().len(), 2);

    gateway.script("flight", &[Act::Refuse]);
    let run = engine.start(trip(9_900)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Refused(TripError::Flight(_))));
    assert_eq!(gateway.effects().len(), 2); // the second run's charge was refunded

    let paid = engine.find::<payment>(&format!("{}:0:payment", run.run())).await?;
    let paid = paid.ok_or("the child has no run")?.outcome().await?;
    assert!(matches!(paid, RunOutcome::Cancelled(reason) if reason.starts_with("cancelled by its parent")));
    Ok(())
}

#[test]
fn a_failed_parent_undoes_its_child() -> Result<(), Box<dyn Error>> {
    main()
}
