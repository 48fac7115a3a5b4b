//! Right code that looks like a mistake: all effects are seen to, every turn of a loop asks something else, and nothing warns.
#![deny(deprecated)]

use super::undone_on_the_way::paint;
use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn every_way_two_can_end(cx: &mut Saga) -> Result<bool, Refusal> {
    let both = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(reserve(cx, 2).await) }).await?;
    match both {
        (Ok(first), Ok(second)) => {
            undo(cx, first).await?;
            publish_reserved(cx, second).await?;
            Ok(true)
        }
        (Ok(one), Err(_)) | (Err(_), Ok(one)) => {
            publish_reserved(cx, one).await?;
            Ok(true)
        }
        _ => Ok(false),
    }
}

#[saga(version = 1, owner = "me")]
pub async fn those_that_took_place(cx: &mut Saga, tables: Vec<u64>) -> Result<(), Refusal> {
    let slots = all!(cx, table in tables => { Ok(reserve(cx, table).await) }).await?;
    for slot in slots.into_iter().filter_map(Result::ok) {
        hand_over(cx, slot).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn parted(cx: &mut Saga, tables: Vec<u64>) -> Result<usize, Refusal> {
    let slots = all!(cx, table in tables => { Ok(reserve(cx, table).await) }).await?;
    let (done, refused): (Vec<_>, Vec<_>) = slots.into_iter().partition(|slot| slot.is_ok());
    for slot in done {
        hand_over(cx, slot?).await?;
    }
    Ok(refused.len())
}

#[saga(version = 1, owner = "me")]
pub async fn taken_out_one_by_one(cx: &mut Saga) -> Result<(), Refusal> {
    let mut slots = all!(cx, table in [1, 2] => { reserve(cx, table).await }).await?;
    let second = slots.remove(1);
    let first = slots.remove(0);
    undo(cx, second).await?;
    publish_reserved(cx, first).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn emptied_and_filled_again(cx: &mut Saga) -> Result<(), Refusal> {
    let mut slots = all!(cx, table in [1, 2] => { reserve(cx, table).await }).await?;
    for slot in slots.drain(..) {
        undo(cx, slot).await?;
    }
    slots.push(reserve(cx, 3).await?);
    for slot in slots {
        hand_over(cx, slot).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn one_name_for_both(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    undo(cx, slot).await?;
    let slot = reserve(cx, 2).await?;
    publish_reserved(cx, slot).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn tried_three_times(cx: &mut Saga) -> Result<(), Refusal> {
    let mut reserved = false;
    for table in 0..3 {
        if reserve(cx, table).await.is_ok() {
            reserved = true;
            break;
        }
    }
    if !reserved {
        return Err(Refusal::No);
    }
    publish(cx, 1).await?;
    Ok(())
}

#[step(read_only, idempotent)]
pub async fn page(_cx: &StepCx<Gateway>, number: u64) -> Result<u64, Refused> {
    Ok(3 - number)
}

#[saga(version = 1, owner = "me")]
pub async fn page_by_page(cx: &mut Saga) -> Result<u64, Refusal> {
    let mut number = 0;
    while *page(cx, number).await? > 0 {
        number += 1;
    }
    loop {
        if *look(cx).await? {
            return Ok(number);
        }
        sleep(cx, seconds(30)).await;
    }
}

/// What it had taken over is undone with it. What another step did is still there.
#[step(compensable(undo = unpack), idempotent)]
pub async fn pack(_cx: &StepCx<Gateway>, _slot: Done<reserve>, _id: u64) -> Result<u64, Refused> {
    Ok(1)
}

pub async fn unpack(_cx: &StepCx<Gateway>, _slot: Done<reserve>, _id: u64, _made: Option<&u64>) -> Result<(), Refused> {
    Ok(())
}

#[step(irreversible, idempotent, requires(paint))]
pub async fn show(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn shown_without_a_parcel(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    paint(cx).await?;
    let slot = reserve(cx, id).await?;
    let parcel = pack(cx, slot, id).await?;
    undo(cx, parcel).await?;
    show(cx).await?;
    Ok(())
}

/// Steps that are still to be written: what they give stands for a request.
#[step(irreversible, idempotent(key))]
pub async fn a_letter(cx: &StepCx, text: &str) -> Result<String, Refused> {
    Ok(format!("{text}, {}", cx.key()))
}

#[step(irreversible, idempotent(key))]
pub async fn a_slow_letter(cx: &StepCx, text: &str) -> Result<(), Refused> {
    println!("{text}, {}", cx.key());
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    Ok(())
}

type Answer<T, E = Refusal> = Result<T, E>;
type SagaResult = Result<(), Refusal>;

/// A `Result` may have another name.
#[saga(version = 1, owner = "me")]
pub async fn answered(cx: &mut Saga) -> Answer<u64> {
    Ok(reserve(cx, 1).await?.into_inner())
}

#[saga(version = 1, owner = "me")]
pub async fn named_after_a_result(cx: &mut Saga) -> SagaResult {
    publish(cx, 1).await?;
    Ok(())
}

/// Where the answer that is wanted leads to the good end, silence is a no.
#[saga(version = 1, owner = "me")]
pub async fn only_with_a_yes(cx: &mut Saga) -> Result<bool, Refusal> {
    let slot = reserve(cx, 1).await?;
    if let Some(Decision::Approve) = signal::<Decision>(cx).within(days(1)).await {
        publish_reserved(cx, slot).await?;
        return Ok(true);
    }
    undo(cx, slot).await?;
    Ok(false)
}

fn no<T>() -> Result<T, Refusal> {
    Err(Refusal::No)
}

#[saga(version = 1, owner = "me")]
pub async fn refused_by_a_function(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    let Some(Decision::Approve) = signal::<Decision>(cx).within(days(1)).await else {
        return no();
    };
    publish_reserved(cx, slot).await?;
    Ok(())
}

/// Each turn sends another one, and one of them is enough.
#[step(may_stay, not_idempotent)]
pub async fn text(_cx: &StepCx<Gateway>, phone: &str) -> Result<(), Refused> {
    if phone.is_empty() { Err(Refused) } else { Ok(()) }
}

#[saga(version = 1, owner = "me")]
pub async fn whoever_can_be_reached(cx: &mut Saga, phones: Vec<String>) -> Result<(), Refusal> {
    for phone in phones {
        if text(cx, &phone).await.is_ok() {
            return Ok(());
        }
    }
    Err(Refusal::No)
}

/// How the loop ended is asked behind it.
#[saga(version = 1, owner = "me")]
pub async fn counted_tries(cx: &mut Saga) -> Result<(), Refusal> {
    let mut tries = 0;
    while reserve(cx, 1).await.is_err() && tries < 3 {
        tries += 1;
        sleep(cx, seconds(60)).await;
    }
    if tries == 3 {
        return Err(Refusal::No);
    }
    publish(cx, 1).await?;
    Ok(())
}

/// Each answer changes what follows.
#[saga(version = 1, owner = "me")]
pub async fn answers_that_matter(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    let mut price = 10;
    match signal::<Decision>(cx).within(days(1)).await {
        Some(Decision::Approve) => {}
        Some(Decision::Reject) => price = 5,
        None => return Err(Refusal::No),
    }
    publish(cx, price).await?;
    thank(cx).await?;
    let _ = slot;
    Ok(())
}

/// What was undone is told to people, and the new one is used.
#[saga(version = 1, owner = "me")]
pub async fn another_one(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    let mut id = *slot;
    if !*look(cx).await? {
        undo(cx, slot).await?;
        text(cx, &format!("{id} is free again")).await?;
        let other = reserve(cx, 2).await?;
        id = *other;
    }
    publish(cx, id).await?;
    Ok(())
}

/// The dearer one is given back on either way.
#[saga(version = 1, owner = "me")]
pub async fn the_cheaper_one(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let mut best = reserve(cx, 1).await?;
    for id in ids {
        let next = reserve(cx, id).await?;
        if *next < *best {
            undo(cx, best).await?;
            best = next;
        } else {
            undo(cx, next).await?;
        }
    }
    publish_reserved(cx, best).await?;
    Ok(())
}

/// Of two, the second is given back where both are there.
#[saga(version = 1, owner = "me")]
pub async fn one_of_two(cx: &mut Saga) -> Result<(), Refusal> {
    let both = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(reserve(cx, 2).await) }).await?;
    let slot = match both {
        (Ok(slot), Ok(other)) => {
            undo(cx, other).await?;
            slot
        }
        (Ok(slot), _) | (_, Ok(slot)) => slot,
        _ => return Err(Refusal::No),
    };
    publish_reserved(cx, slot).await?;
    Ok(())
}
