use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let _winner = first!(cx, { Ok(*look(cx).await?) }, { Ok(signal::<Decision>(cx).forever().await) }).await?;
    Ok(())
}

fn main() {}
