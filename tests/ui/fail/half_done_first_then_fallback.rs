#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let raced = first!(cx, { Ok(*reserve(cx, 1).await? + *reserve(cx, 2).await?) }, {
        sleep(cx, days(1)).await;
        Ok(0)
    })
    .await;
    if raced.is_err() {
        reserve(cx, 3).await?;
    }
    Ok(())
}

fn main() {}
