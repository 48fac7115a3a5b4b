use saga_tests::prelude::*;
use typed_sagas::{publish_state, undo_on_error};

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    undo_on_error!(cx, {
        let slot = *reserve(cx, 1).await?;
        publish_state::<u64>(cx, slot).await;
        reserve(cx, 2).await?;
        Ok(())
    })
    .await
}

fn main() {}
