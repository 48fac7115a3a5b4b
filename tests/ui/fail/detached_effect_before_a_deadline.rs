#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::start_detached;

#[saga(version = 1, owner = "me", deadline = "30d")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    start_detached(cx, reservation(2)).await;
    let _ = signal::<Decision>(cx).forever().await;
    Ok(())
}

fn main() {}
