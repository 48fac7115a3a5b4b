#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::undo_on_error;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let is_booked = undo_on_error!(cx, {
        reserve(cx, 1).await?;
        Ok::<_, Refusal>(reserve(cx, 2).await.is_ok())
    }).await?;
    if !is_booked {
        reserve(cx, 3).await?;
    }
    Ok(())
}

fn main() {}
