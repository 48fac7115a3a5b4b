//! A child saga that is undone together with its parent.

use book_snippets::{Act, ApiError, PaymentId, Shop, charge, reserve, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::prelude::*;

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum OrderError {
    #[error("the stock: {0}")]
    Stock(#[from] StepError<ApiError>),
    #[error("the payment: {0}")]
    Payment(#[from] StepError<StepError<ApiError>>),
}

// ANCHOR: sagas
#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga, order: String, cents: u64) -> Result<PaymentId, StepError<ApiError>> {
    Ok(charge(cx, &order, cents).await?.into_inner())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, id: String, item: String, cents: u64) -> Result<PaymentId, OrderError> {
    let receipt = child(cx, payment(id, cents)).await?;
    reserve(cx, &item).await?; // if this fails, the child is undone
    Ok(receipt)
}
// ANCHOR_END: sagas

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let shop = Shop::default();
    let engine = Engine::builder(Arc::new(MemoryStore::new()), shop.clone());
    let engine = engine.saga_with_children::<order>().settings(settings()).start().await?;
    let run = engine.start(order("A-1".to_owned(), "lamp".to_owned(), 9_900)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    assert_eq!(shop.mock.effects().len(), 2);

    shop.mock.script("reserve", &[Act::Refuse]);
    let run = engine.start(order("A-1".to_owned(), "lamp".to_owned(), 9_900)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Refused(OrderError::Stock(_))));
    assert_eq!(shop.mock.effects().len(), 2); // the second run's charge was cancelled

    let paid = engine.find::<payment>(&format!("{}:0:payment", run.id())).await?;
    let paid = paid.ok_or("the child has no run")?.outcome().await?;
    assert!(matches!(paid, RunOutcome::Cancelled(reason) if reason.starts_with("cancelled by its parent")));
    Ok(())
}

#[test]
fn a_failed_parent_undoes_its_child() -> Result<(), Box<dyn Error>> {
    main()
}
