//! A `match` on the result of a pivot: only the `Ok` arm is past the pivot.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    match publish(cx, 1).await {
        Ok(_) => {
            thank(cx).await?;
            Ok(())
        }
        Err(refused) => {
            reserve(cx, 2).await?;
            Err(refused.into())
        }
    }
}
