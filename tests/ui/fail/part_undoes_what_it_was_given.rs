use saga_tests::prelude::*;
use typed_sagas::{part, undo};

#[part]
async fn free(cx: &mut Saga, slot: Done<reserve>) -> Result<(), Refusal> {
    Ok(undo(cx, slot).await?)
}

#[saga(version = 1, owner = "me", parts(free))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    free(cx, slot).await?;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
