#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::undo_on_error;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    let mut total = 0;
    let mut raise = |cents: u64| total += cents;
    let _ = undo_on_error!(cx, {
        raise(*reserve(cx, 1).await?);
        reserve(cx, 2).await
    })
    .await;
    Ok(total)
}

fn main() {}
