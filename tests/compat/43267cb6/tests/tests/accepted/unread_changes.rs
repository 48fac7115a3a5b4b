//! A change of an outer variable gets only a warning if it is independent of the block's steps, or if no step can
//! see it after the block has failed.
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

#[saga(version = 1, owner = "me")]
pub async fn independent_of_the_steps(cx: &mut Saga, ids: Vec<u64>) -> Result<Vec<u64>, Refusal> {
    let mut tried = Vec::new();
    let _ = undo_on_error!(cx, {
        reserve(cx, 1).await?;
        for id in ids {
            tried.extend_from_slice(&[id]);
            reserve(cx, id).await?;
        }
        Ok(())
    })
    .await;
    Ok(tried)
}

#[saga(version = 1, owner = "me")]
pub async fn only_logged_whatever_the_method(cx: &mut Saga) -> Result<(), Refusal> {
    let mut slots = Vec::new();
    let _ = undo_on_error!(cx, {
        slots.push(*reserve(cx, 1).await?);
        reserve(cx, 2).await
    })
    .await;
    tracing::info!(?slots);
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn scratch_list_and_counter(cx: &mut Saga, mut rest: Vec<u64>) -> Result<Vec<u64>, Refusal> {
    let mut scratch = Vec::new();
    let _ = undo_on_error!(cx, {
        let mut count = 0;
        scratch.extend_from_slice(&[*reserve(cx, 1).await?]);
        count += 1;
        rest.truncate(count);
        reserve(cx, scratch.iter().sum()).await
    })
    .await;
    Ok(rest)
}
