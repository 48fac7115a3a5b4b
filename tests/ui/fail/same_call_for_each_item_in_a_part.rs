#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
async fn line(cx: &mut Saga, item: u64, order: u64) -> Result<(), Refusal> {
    reserve(cx, item).await?;
    reserve(cx, order).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(line))]
pub async fn order(cx: &mut Saga, items: Vec<u64>, order: u64) -> Result<(), Refusal> {
    for item in items {
        line(cx, item, order).await?;
    }
    Ok(())
}

fn main() {}
