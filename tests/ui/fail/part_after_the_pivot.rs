use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn book(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(book))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    book(cx, id).await
}

fn main() {}
