#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    join!(cx, { Ok(reserve(cx, 1).await?) }, {
        let _ = signal::<Decision>(cx).forever().await;
        Err::<(), _>(Refusal::No)
    }).await?;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
