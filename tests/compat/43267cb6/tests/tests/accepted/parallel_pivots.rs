//! Irreversible calls in branches, where no refusal ends the saga with an error.

use saga_tests::prelude::*;

// ANCHOR: accepted
#[saga(version = 1, owner = "me")]
pub async fn for_each_item(cx: &mut Saga, ids: Vec<u64>) -> Result<Vec<bool>, Refusal> {
    reserve(cx, 1).await?;
    all!(cx, id in ids, at most 4 => { Ok(publish(cx, id).await.is_ok()) }).await
}
// ANCHOR_END: accepted

#[saga(version = 1, owner = "me")]
pub async fn child_for_each_item(cx: &mut Saga, ids: Vec<u64>) -> Result<Vec<bool>, Failed> {
    all!(cx, id in ids => { Ok(child(cx, publication(id)).await.is_ok()) }).await
}

#[saga(version = 1, owner = "me")]
pub async fn beside_a_compensable_step(cx: &mut Saga) -> Result<(bool, bool), Refusal> {
    join!(cx, { Ok(publish(cx, 1).await.is_ok()) }, { Ok(reserve(cx, 1).await.is_ok()) }).await
}

#[saga(version = 1, owner = "me")]
pub async fn retriable_steps(cx: &mut Saga) -> Result<(), Refusal> {
    join!(cx, { Ok(announce(cx).await?) }, { Ok(thank(cx).await?) }).await?;
    Ok(())
}
