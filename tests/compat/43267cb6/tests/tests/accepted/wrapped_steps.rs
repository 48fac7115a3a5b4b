//! A function with the name of an imported step gets only a warning, because it may always call the step.

use saga_tests::prelude::*;

async fn reserve(cx: &mut Saga, id: u64) -> Result<Done<reserve>, Refusal> {
    Ok(saga_tests::prelude::reserve(cx, if id == 0 { 7 } else { id }).await?)
}

#[saga(version = 1, owner = "me", allow(shadowed_step))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 0).await?;
    publish_any(cx).await?;
    Ok(())
}
