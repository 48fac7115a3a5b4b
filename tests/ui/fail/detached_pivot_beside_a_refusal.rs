#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::start_detached;

#[saga(version = 1, owner = "me")]
pub async fn sale(cx: &mut Saga) -> Result<(), Refusal> {
    join!(cx, { Ok(*reserve(cx, 1).await?) }, {
        start_detached(cx, publication(1)).await;
        Ok(())
    }).await?;
    Ok(())
}

fn main() {}
