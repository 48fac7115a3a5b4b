use saga_tests::prelude::*;
use typed_sagas::undo_on_error;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let _ = undo_on_error!(cx, {
        reserve(cx, 1).await?;
        Ok(*look(cx).await?)
    })
    .await;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
