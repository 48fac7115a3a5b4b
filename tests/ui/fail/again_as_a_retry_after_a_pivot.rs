#![deny(deprecated)]

use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    if look(cx).await.is_err() {
        sleep(cx, days(1)).await;
        return again(cx, order(id)).await;
    }
    Ok(())
}

fn main() {}
