#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn reserve_pair(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    reserve(cx, 2).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(reserve_pair))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    while reserve_pair(cx).await.is_err() {
        sleep(cx, days(1)).await;
    }
    Ok(())
}

fn main() {}
