use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    let _winner = first!(cx, { Ok(*reserve(cx, id).await?) }, { Ok(u64::from(*look(cx).await?)) }).await?;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
