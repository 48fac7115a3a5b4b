#![deny(deprecated)]

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", keeps(reserve if publish))]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<Vec<bool>, Refusal> {
    all!(cx, id in ids => {
        if reserve(cx, id).await.is_err() {
            return Ok(false);
        }
        Ok(publish(cx, id).await.is_ok())
    })
    .await
}

fn main() {}
