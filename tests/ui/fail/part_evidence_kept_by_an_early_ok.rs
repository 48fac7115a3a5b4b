#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn hold(cx: &mut Saga) -> Result<Done<reserve>, Refusal> {
    Ok(reserve(cx, 1).await?)
}

#[saga(version = 1, owner = "me", parts(hold))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = hold(cx).await?;
    if !*look(cx).await? {
        return Ok(());
    }
    publish_reserved(cx, slot).await?;
    Ok(())
}

fn main() {}
