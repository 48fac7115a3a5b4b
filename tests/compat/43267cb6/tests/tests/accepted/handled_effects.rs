//! Correct programs that resemble leaked effects or pointless loops. Every effect is consumed or undone and every
//! iteration makes progress, so none causes a warning.
#![deny(deprecated)]

use super::explicit_undo::paint;
use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn matches_every_combination(cx: &mut Saga) -> Result<bool, Refusal> {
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
pub async fn filters_successes(cx: &mut Saga, tables: Vec<u64>) -> Result<(), Refusal> {
    let slots = all!(cx, table in tables => { Ok(reserve(cx, table).await) }).await?;
    for slot in slots.into_iter().filter_map(Result::ok) {
        hand_over(cx, slot).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn partitioned(cx: &mut Saga, tables: Vec<u64>) -> Result<usize, Refusal> {
    let slots = all!(cx, table in tables => { Ok(reserve(cx, table).await) }).await?;
    let (done, refused): (Vec<_>, Vec<_>) = slots.into_iter().partition(|slot| slot.is_ok());
    for slot in done {
        hand_over(cx, slot?).await?;
    }
    Ok(refused.len())
}

#[saga(version = 1, owner = "me")]
pub async fn removed_one_by_one(cx: &mut Saga) -> Result<(), Refusal> {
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

/// Undoing this step also undoes the reservation that it consumed. The effects of other steps remain.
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

/// A stub step: returning the key counts as using it.
#[step(irreversible, idempotent(key))]
pub async fn stub(cx: &StepCx, text: &str) -> Result<String, Refused> {
    Ok(format!("{text}, {}", cx.key()))
}

#[step(irreversible, idempotent(key))]
pub async fn slow_stub(cx: &StepCx, text: &str) -> Result<(), Refused> {
    println!("{text}, {}", cx.key());
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    Ok(())
}

type Answer<T, E = Refusal> = Result<T, E>;
type SagaResult = Result<(), Refusal>;

/// The return type may be an alias of `Result`.
#[saga(version = 1, owner = "me")]
pub async fn generic_alias(cx: &mut Saga) -> Answer<u64> {
    Ok(reserve(cx, 1).await?.into_inner())
}

#[saga(version = 1, owner = "me")]
pub async fn plain_alias(cx: &mut Saga) -> SagaResult {
    publish(cx, 1).await?;
    Ok(())
}

/// Only an approval leads to the publication, so a timeout counts as a rejection.
#[saga(version = 1, owner = "me")]
pub async fn requires_approval(cx: &mut Saga) -> Result<bool, Refusal> {
    let slot = reserve(cx, 1).await?;
    if let Some(Decision::Approve) = signal::<Decision>(cx).within(days(1)).await {
        publish_reserved(cx, slot).await?;
        return Ok(true);
    }
    undo(cx, slot).await?;
    Ok(false)
}

fn reject<T>() -> Result<T, Refusal> {
    Err(Refusal::No)
}

#[saga(version = 1, owner = "me")]
pub async fn refused_by_a_function(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    let Some(Decision::Approve) = signal::<Decision>(cx).within(days(1)).await else {
        return reject();
    };
    publish_reserved(cx, slot).await?;
    Ok(())
}

/// Sends a text message. The saga below tries a different number in each iteration, until one succeeds.
#[step(no_undo, not_idempotent)]
pub async fn text(_cx: &StepCx<Gateway>, phone: &str) -> Result<(), Refused> {
    if phone.is_empty() { Err(Refused) } else { Ok(()) }
}

#[saga(version = 1, owner = "me")]
pub async fn first_reachable_phone(cx: &mut Saga, phones: Vec<String>) -> Result<(), Refusal> {
    for phone in phones {
        if text(cx, &phone).await.is_ok() {
            return Ok(());
        }
    }
    Err(Refusal::No)
}

/// The code after the loop checks why the loop ended.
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

/// Each possible answer changes what the saga does next.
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

/// The ID of the undone reservation appears only in a message. The pivot uses the ID of the new reservation.
#[saga(version = 1, owner = "me")]
pub async fn replaced_reservation(cx: &mut Saga) -> Result<(), Refusal> {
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

/// Both branches undo the more expensive reservation.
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

/// If both reservations succeed, the second is undone.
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
