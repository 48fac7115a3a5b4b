#![deny(deprecated)]
use saga_tests::prelude::*;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use typed_sagas::undo_on_error;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    let slot = AtomicU64::new(0);
    let _ = undo_on_error!(cx, {
        slot.store(*reserve(cx, 1).await?, Relaxed);
        reserve(cx, slot.load(Relaxed)).await
    })
    .await;
    Ok(slot.into_inner())
}

fn main() {}
