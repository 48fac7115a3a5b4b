use saga_tests::prelude::*;
use typed_sagas::{first, publish_state};

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    first!(cx, {
        let slot = reserve(cx, 1).await?.into_inner();
        publish_state::<u64>(cx, slot).await;
        let _ = signal::<Decision>(cx).forever().await;
        Ok(())
    }, { Err(Refusal::No) })
    .await
}

fn main() {}
