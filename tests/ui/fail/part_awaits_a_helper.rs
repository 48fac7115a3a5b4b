use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn book(cx: &mut Saga, _id: u64) -> Result<(), Refusal> {
    helper(cx).await.map_err(|_| Refusal::No)?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(book))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    book(cx, id).await
}

fn main() {}
