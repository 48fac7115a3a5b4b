use saga_tests::prelude::*;
use typed_sagas::undo;

pub struct Booking {
    slot: Done<reserve>,
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let booking = Booking { slot: reserve(cx, 1).await? };
    undo(cx, booking.slot).await?;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
