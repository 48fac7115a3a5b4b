use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    first!(cx, {
        signal::<Decision>(cx).forever().await;
        return Ok(());
    }, { Ok::<(), Refusal>(()) })
    .await?;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
