use saga_tests::prelude::*;
use typed_sagas::{part, undo};

#[part]
pub async fn give_up(cx: &mut Saga, slot: Done<reserve>) -> Result<(), Refusal> {
    Ok(undo(cx, slot).await?)
}

#[saga(version = 1, owner = "me", parts(give_up))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    publish(cx, 1).await?;
    give_up(cx, slot).await
}

fn main() {}
