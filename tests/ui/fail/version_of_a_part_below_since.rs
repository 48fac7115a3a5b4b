use saga_tests::prelude::*;
use typed_sagas::{part, since};

#[part(name = "rooms.book")]
pub async fn book(cx: &mut Saga) -> Result<u64, Refusal> {
    if since(cx, 2).await {
        thank(cx).await?;
    }
    Ok(*reserve(cx, 1).await?)
}

fn main() {}
