use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, undo};

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let mut slots = all!(cx, id in [day, day + 1] => { reserve(cx, id).await }).await?.into_iter();
    slots.next();
    for slot in slots {
        undo(cx, slot).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, order(day + 2)).await
}

fn main() {}
