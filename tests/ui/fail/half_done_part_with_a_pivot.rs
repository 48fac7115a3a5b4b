#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
async fn settle(cx: &mut Saga) -> Result<(), Refusal> {
    publish(cx, 1).await?;
    let _ = look(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(settle))]
pub async fn payout(cx: &mut Saga) -> Result<(), Refusal> {
    while settle(cx).await.is_err() {
        sleep(cx, days(1)).await;
    }
    Ok(())
}

fn main() {}
