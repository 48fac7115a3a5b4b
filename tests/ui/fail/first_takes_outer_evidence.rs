use saga_tests::prelude::*;
use typed_sagas::{first, undo};

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    let slot = reserve(cx, id).await?;
    first!(cx, { Ok(undo(cx, slot).await?) }, { Ok(sleep(cx, days(1)).await) }).await
}

fn main() {}
