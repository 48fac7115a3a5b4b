#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    child(cx, reservation(id)).await.map_err(|_| Refusal::No)?;
    reserve(cx, id).await?;
    Ok(())
}

fn main() {}
