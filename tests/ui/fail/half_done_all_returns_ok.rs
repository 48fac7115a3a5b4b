#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<bool, Refusal> {
    let slots = all!(cx, id in ids => { Ok(*reserve(cx, id).await?) }).await;
    Ok(slots.is_ok())
}

fn main() {}
