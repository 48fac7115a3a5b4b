#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::start_detached;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    start_detached(cx, publication(1)).await;
    reserve(cx, 1).await?;
    Ok(())
}

fn main() {}
