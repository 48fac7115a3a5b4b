#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn trip(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    join!(cx, { reserve(cx, id).await?; Ok(()) }, { reserve(cx, id).await?; Ok(()) }).await?;
    Ok(())
}

fn main() {}
