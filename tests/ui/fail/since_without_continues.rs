#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::since;

#[saga(version = 2, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    if since(cx, 2).await {
        thank(cx).await?;
    }
    reserve(cx, id).await?;
    Ok(())
}

fn main() {}
