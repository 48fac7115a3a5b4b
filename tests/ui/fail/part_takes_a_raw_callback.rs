use saga_tests::prelude::*;

use typed_sagas::part;

#[part]
pub async fn reserved(cx: &mut Saga, work: impl AsyncFnOnce(&mut Saga) -> Result<(), Refusal>) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    r#work(cx).await?;
    publish_reserved(cx, slot).await?;
    Ok(())
}

fn main() {}
