#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::first;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    first!(cx, { Ok(Some(*reserve(cx, 1).await?)) }, {
        sleep(cx, days(1)).await;
        Ok(None)
    })
    .await?;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
