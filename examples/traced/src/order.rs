//! The sagas. Their steps only log a message.

use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{PlainFailure, Saga, Signal, StepCx, StepError, child, saga, signal, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Confirmed;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    check_stock(cx).await?;
    signal::<Confirmed>(cx).within(days(1)).await.ok_or(PlainFailure::refused("nobody confirmed it"))?;
    child(cx, payment()).await.map_err(|error| PlainFailure::refused(error.to_string()))
}

#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga) -> Result<(), StepError<PlainFailure>> {
    charge(cx).await?;
    Ok(())
}

#[step(read_only, idempotent)]
pub async fn check_stock(_cx: &StepCx) -> Result<(), PlainFailure> {
    tracing::info!("the article is in stock");
    Ok(())
}

#[step(irreversible, idempotent)]
pub async fn charge(cx: &StepCx) -> Result<(), PlainFailure> {
    // Fail the first attempt, so that the trace includes a failure.
    if cx.attempt() == 1 {
        return Err(PlainFailure::transient("the bank is busy"));
    }
    tracing::info!("charged");
    Ok(())
}
