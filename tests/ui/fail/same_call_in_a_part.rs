#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
async fn checked(cx: &mut Saga, slot: u64) -> Result<(), Refusal> {
    look(cx).await?;
    reserve(cx, slot).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(checked))]
pub async fn order(cx: &mut Saga, id: u64, is_risky: bool) -> Result<(), Refusal> {
    if is_risky {
        checked(cx, id).await?;
    }
    reserve(cx, id).await?;
    Ok(())
}

fn main() {}
