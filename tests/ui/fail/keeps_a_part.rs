use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, part};

#[part]
pub async fn book(cx: &mut Saga) -> Result<u64, Refusal> {
    Ok(*reserve(cx, 1).await?)
}

#[saga(version = 1, owner = "me", parts(book), keeps(book))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    book(cx).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, order()).await
}

fn main() {}
