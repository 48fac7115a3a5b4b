#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::continue_as_new;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    let _spare = reserve(cx, id).await.ok();
    continue_as_new(cx, order(id + 1)).await
}

fn main() {}
