//! The results of `join!` may pass through code that the macro does not follow.

use saga_tests::prelude::*;

fn logged<T>(value: T) -> T {
    value
}

fn annotate<T>(_value: &mut T) {}

#[saga(version = 1, owner = "me")]
pub async fn rebuilt_tuple(cx: &mut Saga) -> Result<(), Refusal> {
    let both = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(thank(cx).await?) }).await?;
    let (slot, _) = (both.0, 1);
    slot?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn tuple_from_a_helper(cx: &mut Saga) -> Result<(), Refusal> {
    let (slot, _) = logged(join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(thank(cx).await?) }).await?);
    slot?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn borrowed_result(cx: &mut Saga) -> Result<(), Refusal> {
    let (mut slot, _) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(thank(cx).await?) }).await?;
    annotate(&mut slot);
    slot?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn result_from_a_helper(cx: &mut Saga) -> Result<(), Refusal> {
    let (mut slot, _) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(thank(cx).await?) }).await?;
    slot = logged(slot);
    slot?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn bounded_retries(cx: &mut Saga) -> Result<(), Refusal> {
    let (mut slot, _) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(thank(cx).await?) }).await?;
    for id in 2..5 {
        if slot.is_ok() {
            break;
        }
        slot = reserve(cx, id).await;
        sleep(cx, days(1)).await;
    }
    slot?;
    publish_any(cx).await?;
    Ok(())
}
