use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn book(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    book(cx, id).await?;
    Ok(())
}

fn main() {}
