//! Endless sagas in which each turn either undoes its compensable effects or passes a pivot.

use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, undo};

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    sleep(cx, days(1)).await;
    let Ok(slot) = reserve(cx, id).await else { return continue_as_new(cx, order(id)).await };
    if id > 7 {
        publish_reserved(cx, slot).await?;
    } else {
        undo(cx, slot).await?;
    }
    continue_as_new(cx, order(id + 1)).await
}

#[saga(version = 1, owner = "me")]
pub async fn after_the_pivot(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    let slot = reserve(cx, id).await?;
    publish_reserved(cx, slot).await?;
    let _extra = reserve(cx, id).await.ok();
    sleep(cx, days(1)).await;
    continue_as_new(cx, after_the_pivot(id + 1)).await
}
