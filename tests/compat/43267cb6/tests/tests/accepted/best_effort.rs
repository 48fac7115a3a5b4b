//! A step after the pivot may be refused, if the saga continues without it.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn result_ignored(cx: &mut Saga) -> Result<(), Refusal> {
    publish(cx, 1).await?;
    let _ = reserve(cx, 2).await;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn result_handled(cx: &mut Saga) -> Result<bool, Refusal> {
    publish(cx, 1).await?;
    let seen = match look(cx).await {
        Ok(seen) => *seen,
        Err(_) => false,
    };
    if let Err(refused) = reserve(cx, 3).await {
        tracing::warn!(%refused, "continuing without a reservation");
    }
    thank(cx).await?;
    Ok(seen)
}

#[saga(version = 1, owner = "me")]
pub async fn a_second_pivot(cx: &mut Saga) -> Result<bool, Refusal> {
    publish(cx, 1).await?;
    Ok(publish(cx, 2).await.is_ok())
}
