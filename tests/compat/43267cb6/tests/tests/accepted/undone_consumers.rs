//! Undoing a step also undoes the effect that it consumed, but a later requirement may still be met.

use super::released_shapes::extend;
use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn exclusive_conditions(cx: &mut Saga, cancels: bool) -> Result<(), Refusal> {
    let boxed = Box::new(reserve(cx, 1).await?);
    let longer = extend(cx, *boxed).await?;
    if cancels {
        undo(cx, longer).await?;
    }
    if !cancels {
        publish_any(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn reserved_again(cx: &mut Saga, cancels: bool) -> Result<(), Refusal> {
    let boxed = Box::new(reserve(cx, 1).await?);
    let longer = extend(cx, *boxed).await?;
    if cancels {
        undo(cx, longer).await?;
    }
    if cancels {
        reserve(cx, 2).await?;
    }
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn one_of_two_branches(cx: &mut Saga) -> Result<(), Refusal> {
    let both = join!(cx, { reserve(cx, 1).await }, { reserve(cx, 2).await }).await?;
    let longer = extend(cx, both.0).await?;
    undo(cx, longer).await?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn one_of_many_items(cx: &mut Saga) -> Result<(), Refusal> {
    let mut slots = all!(cx, id in [1, 2] => { reserve(cx, id).await }).await?;
    let longer = extend(cx, slots.remove(0)).await?;
    undo(cx, longer).await?;
    publish_any(cx).await?;
    Ok(())
}
