#![deny(deprecated)]

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = match reserve(cx, 1).await {
        Ok(slot) if *slot < 5 => slot,
        _ => reserve(cx, 2).await?,
    };
    publish_reserved(cx, slot).await?;
    Ok(())
}

fn main() {}
