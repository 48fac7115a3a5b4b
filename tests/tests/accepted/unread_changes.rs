//! A change of an outer variable gets only a warning if no step can see it after the block has failed.
#![allow(unfulfilled_lint_expectations, reason = "this silences the warning, but not the error")]

use saga_tests::prelude::*;
use typed_sagas::undo_on_error;

#[saga(version = 1, owner = "me")]
pub async fn only_logged(cx: &mut Saga) -> Result<(), Refusal> {
    let mut slots = Vec::new();
    let _ = undo_on_error!(cx, {
        slots.extend_from_slice(&[*reserve(cx, 1).await?]);
        reserve(cx, 2).await
    })
    .await;
    tracing::info!(?slots);
    publish(cx, 1).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn read_only_after_success(cx: &mut Saga) -> Result<(), Refusal> {
    let mut slots = Vec::new();
    let booked = undo_on_error!(cx, {
        slots.extend_from_slice(&[*reserve(cx, 1).await?]);
        reserve(cx, 2).await
    })
    .await;
    if booked.is_err() {
        return Err(Refusal::No);
    }
    publish(cx, slots.iter().sum()).await?;
    Ok(())
}
