#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    if signal::<Decision>(cx).within(days(1)).await.is_none() {
        return Err(Refusal::No);
    }
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
