//! Signals, sleeps and journaled values.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let started = now(cx).await;
    let id = new_uuid(cx).await;
    sleep(cx, seconds(5)).await;
    let decision = signal::<Decision>(cx).forever().await;
    if now(cx).await.since(started) > days(1) || matches!(decision, Decision::Reject) {
        return Err(Refusal::No);
    }
    publish(cx, u64::from(id.is_nil())).await?;
    Ok(())
}

/// An `.await` inside `matches!` is analysed like a `match`.
#[saga(version = 1, owner = "me")]
pub async fn only_if_approved(cx: &mut Saga) -> Result<(), Refusal> {
    if !matches!(signal::<Decision>(cx).within(days(1)).await, Some(Decision::Approve)) {
        return Err(Refusal::No);
    }
    if matches!(publish(cx, 1).await, Ok(_)) {
        return Ok(());
    }
    Ok(())
}
