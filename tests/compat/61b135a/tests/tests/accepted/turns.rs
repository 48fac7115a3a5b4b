//! A loop that has a turn for certain does what its body does.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn asked_before(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    if ids.is_empty() {
        return Err(Refusal::No);
    }
    for id in &ids {
        reserve(cx, *id).await?;
    }
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn asked_before_branches(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    if ids.is_empty() {
        return Err(Refusal::No);
    }
    let count = ids.len();
    all!(cx, id in ids => { Ok(reserve(cx, id).await?.into_inner()) }).await?;
    if count > 3 {
        return Err(Refusal::No);
    }
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn written_out(cx: &mut Saga) -> Result<(), Refusal> {
    for id in [1, 2] {
        reserve(cx, id).await?;
    }
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn branches_written_out(cx: &mut Saga) -> Result<(), Refusal> {
    all!(cx, id in [1, 2] => { reserve(cx, id).await }).await?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn counted(cx: &mut Saga) -> Result<(), Refusal> {
    for id in 1..=3 {
        reserve(cx, id).await?;
    }
    publish_any(cx).await?;
    Ok(())
}
