use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn book(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    if id > 7 { Err(Refusal::No) } else { Ok(()) }
}

#[saga(version = 1, owner = "me", parts(book))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    book(cx, id).await?;
    Ok(())
}

fn main() {}
