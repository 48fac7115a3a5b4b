//! A result that is bound first and matched later, or taken apart by a `let` of the same name.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let result = publish(cx, 1).await;
    match result {
        Ok(_) => Ok(()),
        Err(refused) => Err(refused.into()),
    }
}

#[saga(version = 1, owner = "me")]
pub async fn bound_anew(cx: &mut Saga) -> Result<(), Refusal> {
    let made = reserve(cx, 1).await;
    let made = made?;
    publish_any(cx).await?;
    assert!(*made > 0);
    Ok(())
}
