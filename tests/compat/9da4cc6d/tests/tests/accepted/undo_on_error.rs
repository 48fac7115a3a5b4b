//! The remedies for a part or for branches that fail half-way. None causes a warning.

use saga_tests::prelude::*;
use typed_sagas::{again, first, part, undo, undo_on_error};

#[part]
async fn reserve_pair(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    reserve(cx, 2).await?;
    Ok(())
}

// ANCHOR: retried
#[saga(version = 1, owner = "me", parts(reserve_pair))]
pub async fn part_retried(cx: &mut Saga) -> Result<(), Refusal> {
    while undo_on_error!(cx, { reserve_pair(cx).await }).await.is_err() {
        sleep(cx, days(1)).await;
    }
    publish_any(cx).await?;
    Ok(())
}
// ANCHOR_END: retried

#[saga(version = 1, owner = "me", parts(reserve_pair))]
pub async fn part_with_a_fallback(cx: &mut Saga) -> Result<(), Refusal> {
    if undo_on_error!(cx, { reserve_pair(cx).await }).await.is_err() {
        reserve(cx, 3).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn join_in_the_next_turn(cx: &mut Saga) -> Result<(), Refusal> {
    let pair =
        undo_on_error!(cx, { join!(cx, { Ok(*reserve(cx, 1).await?) }, { Ok(*reserve(cx, 2).await?) }).await }).await;
    if pair.is_err() {
        sleep(cx, days(1)).await;
        return again(cx, join_in_the_next_turn()).await;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn all_or_none(cx: &mut Saga, ids: Vec<u64>) -> Result<bool, Refusal> {
    let slots = undo_on_error!(cx, { all!(cx, id in ids => { Ok(*reserve(cx, id).await?) }).await }).await;
    Ok(slots.is_ok())
}

#[saga(version = 1, owner = "me", parts(reserve_pair))]
pub async fn race_with_a_fallback(cx: &mut Saga) -> Result<(), Refusal> {
    let raced = undo_on_error!(cx, {
        first!(cx, { reserve_pair(cx).await }, {
            sleep(cx, days(1)).await;
            Err(Refusal::No)
        })
        .await
    })
    .await;
    if raced.is_err() {
        reserve(cx, 3).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn pivot_at_the_end_of_the_block(cx: &mut Saga) -> Result<bool, Refusal> {
    let published = undo_on_error!(cx, {
        reserve(cx, 1).await?;
        publish_any(cx).await?;
        Ok(())
    })
    .await;
    Ok(published.is_ok())
}

#[saga(version = 1, owner = "me")]
pub async fn fails_fast(cx: &mut Saga, ids: Vec<u64>) -> Result<bool, Refusal> {
    let slots = all!(cx, id in ids, fail fast => { Ok(*reserve(cx, id).await?) }).await;
    Ok(slots.is_ok())
}

#[saga(version = 1, owner = "me", parts(reserve_pair))]
pub async fn error_returned(cx: &mut Saga) -> Result<(), Refusal> {
    if let Err(error) = reserve_pair(cx).await {
        thank(cx).await?;
        return Err(error);
    }
    Ok(())
}

#[part]
async fn look_and_reserve(cx: &mut Saga) -> Result<(), Refusal> {
    if !*look(cx).await? {
        return Err(Refusal::No);
    }
    reserve(cx, 1).await?;
    Ok(())
}

/// Only the part's last call has an effect, so a failure of the part leaves nothing to undo.
#[saga(version = 1, owner = "me", parts(look_and_reserve))]
pub async fn nothing_to_undo(cx: &mut Saga) -> Result<(), Refusal> {
    while look_and_reserve(cx).await.is_err() {
        sleep(cx, days(1)).await;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn items_undone_by_hand(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let slots = all!(cx, id in &ids => { Ok(reserve(cx, *id).await) }).await?;
    if slots.iter().all(Result::is_ok) {
        publish(cx, 1).await?;
        return Ok(());
    }
    for slot in slots.into_iter().flatten() {
        undo(cx, slot).await?;
    }
    sleep(cx, days(1)).await;
    again(cx, items_undone_by_hand(ids)).await
}

#[saga(version = 1, owner = "me")]
pub async fn branches_undone_by_hand(cx: &mut Saga) -> Result<(), Refusal> {
    let (left, right) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(reserve(cx, 2).await) }).await?;
    if let Ok(slot) = left {
        undo(cx, slot).await?;
    }
    if let Ok(slot) = right {
        undo(cx, slot).await?;
    }
    sleep(cx, days(1)).await;
    again(cx, branches_undone_by_hand()).await
}

#[saga(version = 1, owner = "me")]
pub async fn winner_undone_by_hand(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = first!(cx, { Ok(reserve(cx, 1).await?) }, { Ok(reserve(cx, 2).await?) }).await?;
    undo(cx, slot).await?;
    sleep(cx, days(1)).await;
    again(cx, winner_undone_by_hand()).await
}
