#![deny(deprecated)]
use saga_tests::prelude::*;

async fn reserve(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    if id > 0 {
        saga_tests::prelude::reserve(cx, id).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 0).await?;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
