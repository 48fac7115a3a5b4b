#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, start_detached};

#[saga(version = 1, owner = "me")]
pub async fn billing(cx: &mut Saga) -> Result<(), Refusal> {
    sleep(cx, days(30)).await;
    publish(cx, 1).await?;
    continue_as_new(cx, billing()).await
}

#[saga(version = 1, owner = "me")]
pub async fn account(cx: &mut Saga, year: u32) -> Result<(), Refusal> {
    start_detached(cx, billing()).await;
    sleep(cx, days(365)).await;
    continue_as_new(cx, account(year + 1)).await
}

fn main() {}
