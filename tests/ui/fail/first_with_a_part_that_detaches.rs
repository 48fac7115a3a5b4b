use saga_tests::prelude::*;
use typed_sagas::{first, part, start_detached};

#[part]
pub async fn begin(cx: &mut Saga) -> Result<(), Refusal> {
    start_detached(cx, reservation(1)).await;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(begin))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    first!(cx, { begin(cx).await }, { Ok(sleep(cx, days(1)).await) }).await
}

fn main() {}
