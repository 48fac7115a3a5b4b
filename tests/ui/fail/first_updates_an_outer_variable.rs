#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    let mut total = 0;
    first!(cx, {
        total += *reserve(cx, 1).await?;
        let _ = signal::<Decision>(cx).forever().await;
        Ok(())
    }, { Ok(sleep(cx, days(1)).await) })
    .await?;
    Ok(total)
}

fn main() {}
