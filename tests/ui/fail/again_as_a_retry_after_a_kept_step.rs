#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me", keeps(reserve))]
pub async fn order(cx: &mut Saga, attempt: u32) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    if publish(cx, 1).await.is_err() {
        sleep(cx, days(1)).await;
        return again(cx, order(attempt + 1)).await;
    }
    Ok(())
}

fn main() {}
