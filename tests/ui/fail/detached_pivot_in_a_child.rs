#![deny(deprecated)]

use saga_tests::prelude::*;
use typed_sagas::{PlainFailure, child, start_detached};

#[saga(version = 1, owner = "me")]
pub async fn broadcast(cx: &mut Saga) -> Result<(), Refusal> {
    Ok(*publish(cx, 1).await?)
}

#[saga(version = 1, owner = "me")]
pub async fn prepare(cx: &mut Saga) -> Result<(), PlainFailure> {
    start_detached(cx, broadcast()).await;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let _ = child(cx, prepare()).await;
    reserve(cx, 1).await?;
    Ok(())
}

fn main() {}
