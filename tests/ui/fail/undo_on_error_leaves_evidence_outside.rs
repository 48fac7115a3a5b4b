#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::undo_on_error;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<bool, Refusal> {
    let mut slots = Vec::new();
    let reserved = undo_on_error!(cx, {
        slots.push(reserve(cx, 1).await?);
        slots.push(reserve(cx, 2).await?);
        Ok(())
    })
    .await;
    Ok(reserved.is_ok())
}

fn main() {}
