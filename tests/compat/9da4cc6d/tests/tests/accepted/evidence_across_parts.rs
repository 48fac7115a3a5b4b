//! The checks track evidence into and out of parts, out of a race, and from one list into another.

use saga_tests::prelude::*;
use typed_sagas::{PlainFailure, again, child, first, part, undo};

#[step(compensable(undo = unpack), idempotent)]
pub async fn pack(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

pub async fn unpack(_cx: &StepCx<Gateway>, _made: Option<&()>) -> Result<(), Refused> {
    Ok(())
}

#[part]
async fn packed(cx: &mut Saga) -> Result<Done<pack>, Refusal> {
    Ok(pack(cx).await?)
}

#[part]
async fn unpacked(cx: &mut Saga, parcel: Done<pack>) -> Result<(), Refusal> {
    Ok(undo(cx, parcel).await?)
}

#[saga(version = 1, owner = "me", parts(packed, unpacked))]
pub async fn another_step_is_undone(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    let parcel = packed(cx).await?;
    undo(cx, parcel).await?;
    let parcel = pack(cx).await?;
    unpacked(cx, parcel).await?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn undone_before_the_next_turn(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let winner = first!(cx, { Ok(reserve(cx, 1).await?) }, { Ok(reserve(cx, 2).await?) }).await?;
    undo(cx, winner).await?;
    let mut slots = Vec::new();
    for result in all!(cx, id in &ids => { Ok(reserve(cx, *id).await) }).await? {
        match result {
            Ok(slot) => slots.push(slot),
            Err(error) => tracing::debug!(%error, "no slot"),
        }
    }
    while let Some(slot) = slots.pop() {
        undo(cx, slot).await?;
    }
    sleep(cx, days(1)).await;
    again(cx, undone_before_the_next_turn(ids)).await
}

#[step(may_stay, idempotent)]
pub async fn record(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn batch(cx: &mut Saga) -> Result<(), PlainFailure> {
    record(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn a_child_without_an_undo_needs_no_keeps(cx: &mut Saga, page: u64) -> Result<(), PlainFailure> {
    child(cx, batch()).await?;
    again(cx, a_child_without_an_undo_needs_no_keeps(page + 1)).await
}

#[part]
async fn first_free(cx: &mut Saga, ids: &[u64]) -> Result<Option<Done<reserve>>, Refusal> {
    for id in ids {
        if let Ok(slot) = reserve(cx, *id).await {
            return Ok(Some(slot));
        }
    }
    Ok(None)
}

/// If a part returns `None` instead of evidence, the flow analysis assumes that the effect does not exist.
#[saga(version = 1, owner = "me", parts(first_free))]
pub async fn waits_for_a_free_slot(cx: &mut Saga, ids: Vec<u64>) -> Result<u64, Refusal> {
    match first_free(cx, &ids).await? {
        Some(slot) => Ok(slot.into_inner()),
        None => {
            sleep(cx, days(1)).await;
            again(cx, waits_for_a_free_slot(ids)).await
        }
    }
}
