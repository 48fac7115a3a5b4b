#![deny(deprecated)]

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slots = all!(cx, id in [1, 2] => { reserve(cx, id).await }).await;
    if slots.is_err() {
        sleep(cx, seconds(60)).await;
        all!(cx, id in [1, 2] => { reserve(cx, id).await }).await?;
    }
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
