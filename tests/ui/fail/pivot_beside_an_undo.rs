use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    join!(cx, { Ok(publish(cx, 1).await.is_ok()) }, { Ok(undo(cx, slot).await?) }).await?;
    Ok(())
}

fn main() {}
