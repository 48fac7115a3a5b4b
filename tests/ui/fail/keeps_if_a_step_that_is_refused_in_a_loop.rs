#![deny(deprecated)]

use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, part};

#[part]
async fn sell(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    if reserve(cx, id).await.is_ok() && publish(cx, id).await.is_err() {
        child(cx, publication(id)).await.ok();
    }
    Ok(())
}

#[saga(version = 1, owner = "me", parts(sell), keeps(reservation, reserve if publish | publication))]
pub async fn sales(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    child(cx, reservation(0)).await.ok();
    for id in &ids {
        sell(cx, *id).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, sales(ids)).await
}

fn main() {}
