#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::{first, part, undo};

#[part]
pub async fn hold(cx: &mut Saga) -> Result<Done<reserve>, Refusal> {
    Ok(reserve(cx, 1).await?)
}

#[saga(version = 1, owner = "me", parts(hold))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = hold(cx).await?;
    first!(cx, { Ok(undo(cx, slot).await?) }, { Ok(sleep(cx, days(1)).await) }).await
}

fn main() {}
