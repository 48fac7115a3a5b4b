#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, items: Vec<u64>, order: u64) -> Result<(), Refusal> {
    all!(cx, item in items => {
        reserve(cx, item).await?;
        reserve(cx, order).await?;
        Ok(())
    })
    .await?;
    Ok(())
}

fn main() {}
