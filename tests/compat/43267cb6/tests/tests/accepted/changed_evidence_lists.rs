//! A turn may change a list of evidence, as long as it settles every item before `continue_as_new`.

use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, undo};

trait Shuffle {
    fn shuffle(&mut self);
}

impl<T> Shuffle for Vec<T> {
    fn shuffle(&mut self) {
        self.reverse();
    }
}

#[saga(version = 1, owner = "me")]
pub async fn shuffled(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let mut slots = all!(cx, id in [day, day + 1] => { reserve(cx, id).await }).await?;
    slots.shuffle();
    for slot in slots {
        undo(cx, slot).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, shuffled(day + 2)).await
}

#[saga(version = 1, owner = "me")]
pub async fn taken_in_a_closure(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let mut slots = all!(cx, id in [day, day + 1] => { reserve(cx, id).await }).await?;
    if let Some(slot) = day.checked_sub(9).and_then(|_| slots.pop()) {
        hand_over(cx, slot).await?;
    }
    for slot in slots {
        undo(cx, slot).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, taken_in_a_closure(day + 2)).await
}

#[saga(version = 1, owner = "me")]
pub async fn taken_in_the_last_turn(cx: &mut Saga, day: u64) -> Result<Option<u64>, Refusal> {
    let mut slots = all!(cx, id in [day, day + 1] => { reserve(cx, id).await }).await?.into_iter();
    if day > 9 {
        let best = slots.next();
        return Ok(best.map(Done::into_inner));
    }
    for slot in slots {
        undo(cx, slot).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, taken_in_the_last_turn(day + 2)).await
}

#[saga(version = 1, owner = "me")]
pub async fn shuffled_in_a_tuple(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let mut booked = (all!(cx, id in [day, day + 1] => { reserve(cx, id).await }).await?, day);
    Shuffle::shuffle(&mut booked.0);
    for slot in booked.0 {
        undo(cx, slot).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, shuffled_in_a_tuple(day + 2)).await
}
