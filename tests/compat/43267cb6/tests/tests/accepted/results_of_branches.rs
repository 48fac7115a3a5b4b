//! A branch may return the `Result` of its step. The flow analysis uses later checks of that result to tell whether the
//! step took effect.
#![deny(deprecated)]

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn checked_after_the_join(cx: &mut Saga) -> Result<bool, Refusal> {
    let (slot, seen) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(*look(cx).await?) }).await?;
    slot?;
    publish_any(cx).await?;
    Ok(seen)
}

#[saga(version = 1, owner = "me")]
pub async fn either_refused(cx: &mut Saga) -> Result<(), Refusal> {
    let (first, second) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(look(cx).await) }).await?;
    if first.is_err() || second.is_err() {
        return Err(Refusal::No);
    }
    publish_any(cx).await?;
    Ok(())
}

/// In the second arm one of the two `?` always returns, but the flow analysis cannot tell.
#[saga(version = 1, owner = "me")]
pub async fn matched_together(cx: &mut Saga) -> Result<bool, Refusal> {
    let (first, second) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(look(cx).await) }).await?;
    match (first, second) {
        (Ok(_), Ok(_)) => {
            publish_any(cx).await?;
            Ok(true)
        }
        (first, second) => {
            first?;
            second?;
            Ok(false)
        }
    }
}

#[saga(version = 1, owner = "me")]
pub async fn one_of_two(cx: &mut Saga) -> Result<(), Refusal> {
    let (first, second) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(reserve(cx, 2).await) }).await?;
    if let Err(refused) = first {
        second?;
        tracing::warn!(%refused, "the second will do");
    }
    publish_any(cx).await?;
    Ok(())
}
