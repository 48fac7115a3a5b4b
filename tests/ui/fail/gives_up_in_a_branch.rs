#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn basket(cx: &mut Saga, ids: Vec<u64>) -> Result<Vec<bool>, Refusal> {
    all!(cx, id in ids => {
        reserve(cx, id).await?;
        Ok(reserve(cx, id + 100).await.is_ok())
    }).await
}

fn main() {}
