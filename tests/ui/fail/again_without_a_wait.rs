#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    if *look(cx).await? {
        return Ok(());
    }
    again(cx, order(id)).await
}

fn main() {}
