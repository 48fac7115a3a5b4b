use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let slots = all!(cx, id in ids => { Ok(reserve(cx, id).await?) }).await?;
    undo(cx, slots).await?;
    Ok(())
}

fn main() {}
