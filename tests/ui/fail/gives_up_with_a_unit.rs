#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    if reserve(cx, 2).await.is_err() {
        return Ok(());
    }
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
