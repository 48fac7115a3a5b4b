#![deny(deprecated)]

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    loop {
        reserve(cx, 1).await?;
        if publish(cx, 1).await.is_ok() {
            return Ok(());
        }
        sleep(cx, days(1)).await;
    }
}

fn main() {}
