//! Early returns: an error before the pivot, and `Ok` anywhere.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    if id == 0 {
        return Err(Refusal::No);
    }
    validate(id)?;
    publish(cx, id).await?;
    if id > 9 {
        return Ok(());
    }
    thank(cx).await?;
    Ok(())
}

fn validate(id: u64) -> Result<(), Refusal> {
    if id > 99 { Err(Refusal::No) } else { Ok(()) }
}
