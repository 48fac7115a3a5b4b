//! The checks of `requires` and `continue_as_new` follow evidence through the fields of a struct, also out of a part.

use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, part, undo};

#[step(compensable(undo = release), idempotent)]
pub async fn insure(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

pub struct Booking {
    slot: Done<reserve>,
    policy: Done<insure>,
}

#[part]
async fn book(cx: &mut Saga, id: u64) -> Result<Booking, Refusal> {
    Ok(Booking { slot: reserve(cx, id).await?, policy: insure(cx, id).await? })
}

#[saga(version = 1, owner = "me", parts(book), allow(effect_left_behind))]
pub async fn undoes_a_field_that_is_not_required(cx: &mut Saga) -> Result<(), Refusal> {
    let booking = book(cx, 1).await?;
    undo(cx, booking.policy).await?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(book), allow(effect_left_behind))]
pub async fn settles_the_fields_of_a_part(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let Booking { slot, policy } = book(cx, day).await?;
    hand_over(cx, slot).await?;
    undo(cx, policy).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, settles_the_fields_of_a_part(day + 1)).await
}

#[saga(version = 1, owner = "me", parts(book), allow(effect_left_behind))]
pub async fn settles_a_list_of_structs(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let bookings = all!(cx, id in [day, day + 1] => { book(cx, id).await }).await?;
    for booking in bookings {
        undo(cx, booking.policy).await?;
        undo(cx, booking.slot).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, settles_a_list_of_structs(day + 2)).await
}

#[saga(version = 1, owner = "me", allow(effect_left_behind))]
pub async fn settles_its_own_struct(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let booking = Booking { slot: reserve(cx, day).await?, policy: insure(cx, day).await? };
    undo(cx, booking.policy).await?;
    undo(cx, booking.slot).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, settles_its_own_struct(day + 1)).await
}
