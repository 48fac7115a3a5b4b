#![deny(deprecated)]

use saga_tests::prelude::*;
use typed_sagas::continue_as_new;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    if look(cx).await.is_ok() {
        sleep(cx, days(1)).await;
    }
    continue_as_new(cx, order(id)).await
}

fn main() {}
