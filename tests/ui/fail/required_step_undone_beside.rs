use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    join!(cx, { undo(cx, slot).await?; Ok(()) }, { let _ = look(cx).await?; Ok(()) }).await?;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
