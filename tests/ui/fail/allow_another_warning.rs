#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", allow(dropped_answer))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await;
    Ok(())
}

fn main() {}
