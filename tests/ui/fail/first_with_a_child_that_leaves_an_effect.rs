use saga_tests::prelude::*;
use typed_sagas::{first, start_detached};

#[saga(version = 1, owner = "me")]
pub async fn booking(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    start_detached(cx, publication(id)).await;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), StepError<Refusal>> {
    first!(cx, { child(cx, booking(id)).await }, { Ok(sleep(cx, days(1)).await) }).await
}

fn main() {}
