#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
async fn book(cx: &mut Saga, id: u64) -> Result<u64, Refusal> {
    let number = id + 1;
    Ok(reserve(cx, number).await?.into_inner())
}

#[saga(version = 1, owner = "me", parts(book))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    book(cx, id).await?;
    book(cx, id).await?;
    Ok(())
}

fn main() {}
