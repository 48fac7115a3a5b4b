use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, part};

#[part]
pub async fn repeat(cx: &mut Saga) -> Result<(), Refusal> {
    sleep(cx, days(1)).await;
    continue_as_new(cx, order()).await
}

#[saga(version = 1, owner = "me", parts(repeat))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    repeat(cx).await
}

fn main() {}
