//! Steps whose blob store fails.

use saga_core::blobs::{Blob, BlobError};
use saga_core::simulate::{World, explore};
use saga_core::{PlainFailure, Saga, StepCx, StepError, child, continue_as_new, saga, step};

#[step(read_only, idempotent, retry(max_attempts = 2))]
pub async fn load(cx: &StepCx) -> Result<(), BlobError> {
    if cx.attempt() <= 3 { Err(BlobError::Misplaced("a blob".to_owned())) } else { Ok(()) }
}

#[saga(version = 1, owner = "me")]
pub async fn import(cx: &mut Saga) -> Result<(), StepError<BlobError>> {
    load(cx).await?;
    Ok(())
}

#[test]
fn blob_store_failures_do_not_consume_retries() {
    let summary = explore(import).faults(0).prove();
    assert!(summary.ends.keys().all(|end| end.starts_with("completed")), "{summary}");
    explore(import).faults(1).prove();
}

async fn receipt(cx: &StepCx<World>) -> Result<Blob, PlainFailure> {
    async { cx.write_blob()?.finish().await }.await.map_err(|error| PlainFailure::refused(error.to_string()))
}

#[step(compensable(undo = cancel), idempotent(key))]
pub async fn book(cx: &StepCx<World>) -> Result<Blob, PlainFailure> {
    cx.env().apply(cx.key());
    receipt(cx).await
}

pub async fn cancel(cx: &StepCx<World>, _made: Option<&Blob>) -> Result<(), PlainFailure> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn pay(cx: &StepCx<World>) -> Result<Blob, PlainFailure> {
    cx.env().add(cx.key());
    receipt(cx).await
}

#[saga(version = 1, owner = "me")]
pub async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    book(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn trip(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, booking()).await.map_err(|error| PlainFailure::refused(error.to_string()))?;
    Ok(())
}

#[saga(version = 1, owner = "me", allow(busy_loop))]
pub async fn payroll(cx: &mut Saga, month: u32) -> Result<(), PlainFailure> {
    pay(cx).await?;
    continue_as_new(cx, payroll(month + 1)).await
}

#[test]
fn a_child_undoes_an_effect_that_precedes_a_blob_store_failure() {
    explore(trip).environment(World::clone).child::<booking>().blobs(1_000).everything().faults(1).prove();
}

#[test]
fn a_blob_store_failure_doubles_no_effect_in_any_turn() {
    explore(|| payroll(1)).environment(World::clone).blobs(1_000).everything().events(0).faults(1).prove();
}
