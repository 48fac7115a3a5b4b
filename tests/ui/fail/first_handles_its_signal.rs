#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        first!(cx, {
            let Decision::Approve = signal::<Decision>(cx).forever().await else { return Ok(()) };
            reserve(cx, id).await?;
            Ok(())
        }, { Ok(sleep(cx, days(1)).await) })
        .await?;
    }
    Ok(())
}

fn main() {}
