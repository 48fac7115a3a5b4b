use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, part, undo};

struct Pair {
    out: Done<reserve>,
    back: Done<reserve>,
}

#[part]
async fn both(cx: &mut Saga, day: u64) -> Result<Pair, Refusal> {
    Ok(Pair { out: reserve(cx, day).await?, back: reserve(cx, day + 1).await? })
}

#[saga(version = 1, owner = "me", parts(both), allow(effect_left_behind))]
pub async fn order(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let pair = both(cx, day).await?;
    undo(cx, pair.back).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, order(day + 2)).await
}

fn main() {}
