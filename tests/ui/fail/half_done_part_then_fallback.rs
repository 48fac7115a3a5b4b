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
    if reserve_pair(cx).await.is_err() {
        reserve(cx, 3).await?;
    }
    Ok(())
}

fn main() {}
