use saga_tests::prelude::*;
use typed_sagas::continue_as_new;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    sleep(cx, days(1)).await;
    continue_as_new(cx, order(id + 1)).await
}

#[saga(version = 1, owner = "me")]
pub async fn parent(cx: &mut Saga) -> Result<(), Failed> {
    Ok(child(cx, order(1)).await?)
}

fn main() {}
