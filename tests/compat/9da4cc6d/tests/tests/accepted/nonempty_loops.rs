//! A loop that provably runs at least once satisfies a later `requires`.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn guarded_loop(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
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
pub async fn guarded_branches(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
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
pub async fn array_literal(cx: &mut Saga) -> Result<(), Refusal> {
    for id in [1, 2] {
        reserve(cx, id).await?;
    }
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn branches_over_an_array_literal(cx: &mut Saga) -> Result<(), Refusal> {
    all!(cx, id in [1, 2] => { reserve(cx, id).await }).await?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn literal_range(cx: &mut Saga) -> Result<(), Refusal> {
    for id in 1..=3 {
        reserve(cx, id).await?;
    }
    publish_any(cx).await?;
    Ok(())
}
