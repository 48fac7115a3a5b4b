#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
async fn both(cx: &mut Saga) -> Result<Option<u64>, Refusal> {
    reserve(cx, 1).await?;
    match reserve(cx, 2).await {
        Ok(slot) => Ok(Some(*slot)),
        Err(_) => Ok(None),
    }
}

fn main() {}
