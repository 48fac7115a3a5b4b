#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", deadline = days(1))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    sleep(cx, days(2)).await;
    Ok(())
}

fn main() {}
