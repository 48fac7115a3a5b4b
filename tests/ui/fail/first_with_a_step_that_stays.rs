use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    first!(cx, { Ok(thank(cx).await?.into_inner()) }, { Ok(sleep(cx, days(1)).await) }).await
}

fn main() {}
