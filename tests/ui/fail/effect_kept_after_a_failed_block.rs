#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::undo_on_error;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    let published = undo_on_error!(cx, { Ok(publish_reserved(cx, slot).await?.into_inner()) }).await;
    if published.is_err() {
        publish(cx, 2).await?;
    }
    Ok(())
}

fn main() {}
