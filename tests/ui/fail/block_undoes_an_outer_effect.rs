#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::{undo, undo_on_error};

#[saga(version = 1, owner = "me")]
pub async fn change_seat(cx: &mut Saga, old: u64, new: u64) -> Result<u64, Refusal> {
    let seat = reserve(cx, old).await?;
    let changed = undo_on_error!(cx, {
        undo(cx, seat).await?;
        Ok(*reserve(cx, new).await?)
    }).await;
    Ok(changed.unwrap_or(old))
}

fn main() {}
