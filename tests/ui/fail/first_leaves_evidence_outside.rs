#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    let mut slots = Vec::new();
    first!(cx, { Ok(slots.push(reserve(cx, id).await?)) }, { Ok(sleep(cx, days(1)).await) }).await?;
    Ok(())
}

fn main() {}
