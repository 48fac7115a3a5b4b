use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let notes = vec![thank(cx).await?];
    for note in notes {
        undo(cx, note).await?;
    }
    Ok(())
}

fn main() {}
