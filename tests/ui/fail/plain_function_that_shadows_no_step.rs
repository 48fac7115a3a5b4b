#![deny(deprecated)]

use saga_tests::prelude::*;

async fn send(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    send(cx, 1).await?;
    Ok(())
}

fn main() {}
