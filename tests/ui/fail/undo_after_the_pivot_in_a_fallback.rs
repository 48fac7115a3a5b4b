use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let first = reserve(cx, 1).await?;
    let (mut slot, _) = join!(cx, { Ok(reserve(cx, 2).await) }, { Ok(thank(cx).await?) }).await?;
    if slot.is_err() {
        slot = reserve(cx, 3).await;
        slot?;
        publish(cx, 1).await?;
        undo(cx, first).await?;
    }
    Ok(())
}

fn main() {}
