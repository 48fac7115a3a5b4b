#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    let _spare = reserve(cx, id).await.ok();
    again(cx, order(id + 1)).await
}

fn main() {}
