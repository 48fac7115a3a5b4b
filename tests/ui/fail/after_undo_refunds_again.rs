#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", after_undo = publication(cents))]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<(), Refusal> {
    reserve(cx, cents).await?;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
