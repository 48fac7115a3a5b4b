use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn book(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    announce(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(book))]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        book(cx, id).await?;
    }
    Ok(())
}

fn main() {}
