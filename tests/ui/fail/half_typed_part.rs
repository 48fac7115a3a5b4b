use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn book(cx: &mut Saga) -> Result<u64, Refusal> {
    let slot = reserve(cx, 1).await?;
    let _id = slot.;
    Ok(1)
}

#[saga(version = 1, owner = "me", parts(book))]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    book(cx).await
}

fn main() {}
