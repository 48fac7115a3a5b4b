#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::{again, start_detached};

#[saga(version = 1, owner = "me")]
pub async fn billing(cx: &mut Saga) -> Result<(), Refusal> {
    sleep(cx, days(30)).await;
    publish(cx, 1).await?;
    again(cx, billing()).await
}

#[saga(version = 1, owner = "me")]
pub async fn account(cx: &mut Saga, year: u32) -> Result<(), Refusal> {
    start_detached(cx, billing()).await;
    sleep(cx, days(365)).await;
    again(cx, account(year + 1)).await
}

fn main() {}
