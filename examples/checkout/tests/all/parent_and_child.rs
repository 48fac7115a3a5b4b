//! An order saga that waits for a signal and has a child, which the checkout does not. Its steps only log a message.

use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{PlainFailure, Saga, Signal, StepCx, StepError, child, saga, signal, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub(crate) struct Confirmed;

#[saga(version = 1, owner = "shop")]
pub(crate) async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    check_stock(cx).await?;
    signal::<Confirmed>(cx).within(days(1)).await.ok_or(PlainFailure::refused("nobody confirmed it"))?;
    child(cx, payment()).await.map_err(|error| PlainFailure::refused(error.to_string()))
}

#[saga(version = 1, owner = "accounting")]
pub(crate) async fn payment(cx: &mut Saga) -> Result<(), StepError<PlainFailure>> {
    charge(cx).await?;
    Ok(())
}

#[step(read_only, idempotent)]
async fn check_stock(_cx: &StepCx) -> Result<(), PlainFailure> {
    tracing::info!("the article is in stock");
    Ok(())
}

#[step(irreversible, idempotent)]
async fn charge(cx: &StepCx) -> Result<(), PlainFailure> {
    // Fail the first attempt, so that the trace includes a failure.
    if cx.attempt() == 1 {
        return Err(PlainFailure::transient("the bank is busy"));
    }
    tracing::info!("charged");
    Ok(())
}
