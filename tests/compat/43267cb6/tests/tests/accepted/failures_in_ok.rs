//! Valid programs that have a fallback, or that return a failure-like value inside `Ok`, such as `Ok(None)`,
//! `Ok(false)` or `Ok(Status::Cancelled)`.

use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, first, part, start_detached, undo, undo_on_error};

#[derive(Serialize, Deserialize)]
pub enum Status {
    Booked,
    Cancelled,
    Declined(u64),
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Quit;

#[saga(version = 1, owner = "me")]
pub async fn undone_first(cx: &mut Saga) -> Result<Status, Refusal> {
    let slot = reserve(cx, 1).await?;
    if reserve(cx, 2).await.is_err() {
        undo(cx, slot).await?;
        return Ok(Status::Cancelled);
    }
    Ok(Status::Booked)
}

#[saga(version = 1, owner = "me")]
pub async fn returns_the_remaining_effect(cx: &mut Saga) -> Result<Status, Refusal> {
    let slot = reserve(cx, 1).await?;
    if reserve(cx, 2).await.is_err() {
        return Ok(Status::Declined(*slot));
    }
    Ok(Status::Booked)
}

#[saga(version = 1, owner = "me")]
pub async fn a_fee_is_part_of_cancelling(cx: &mut Saga) -> Result<Status, Refusal> {
    if signal::<Quit>(cx).within(days(1)).await.is_some() {
        reserve(cx, 1).await?;
        return Ok(Status::Cancelled);
    }
    publish(cx, 1).await?;
    Ok(Status::Booked)
}

#[saga(version = 1, owner = "me")]
pub async fn earlier_months_stay(cx: &mut Saga) -> Result<Status, Refusal> {
    for month in 0..12 {
        reserve(cx, month).await?;
        if signal::<Quit>(cx).within(days(30)).await.is_some() {
            return Ok(Status::Cancelled);
        }
    }
    Ok(Status::Booked)
}

#[saga(version = 1, owner = "me")]
pub async fn the_loser_is_undone(cx: &mut Saga) -> Result<Status, Refusal> {
    let in_time = first!(cx, { Ok(reserve(cx, 1).await.is_ok()) }, {
        sleep(cx, days(1)).await;
        Ok(false)
    })
    .await?;
    if !in_time {
        return Ok(Status::Cancelled);
    }
    publish(cx, 1).await?;
    Ok(Status::Booked)
}

#[part]
async fn if_available(cx: &mut Saga) -> Result<bool, Refusal> {
    if !*look(cx).await? {
        return Ok(false);
    }
    reserve(cx, 1).await?;
    Ok(true)
}

#[saga(version = 1, owner = "me", parts(if_available))]
pub async fn part_without_an_effect(cx: &mut Saga) -> Result<bool, Refusal> {
    reserve(cx, 0).await?;
    let is_upgraded = if_available(cx).await?;
    publish(cx, u64::from(is_upgraded)).await?;
    Ok(is_upgraded)
}

#[saga(version = 1, owner = "me")]
pub async fn the_last_page(cx: &mut Saga, page: u64) -> Result<Option<u64>, Refusal> {
    let left = *reserve(cx, page).await?;
    if left == 0 { Ok(None) } else { Ok(Some(page + 1)) }
}

#[saga(version = 1, owner = "me")]
pub async fn optional_extras(cx: &mut Saga) -> Result<bool, Refusal> {
    reserve(cx, 1).await?;
    let extras = undo_on_error!(cx, { Ok(*reserve(cx, 2).await? + *reserve(cx, 3).await?) }).await;
    reserve(cx, if extras.is_ok() { 4 } else { 5 }).await?;
    Ok(extras.is_ok())
}

#[saga(version = 1, owner = "me")]
pub async fn a_guard_inside_the_block(cx: &mut Saga, budget: u64) -> Result<u64, Refusal> {
    let price = undo_on_error!(cx, {
        let price = *reserve(cx, 1).await?;
        if price <= budget { Ok(price) } else { Err(Refusal::No) }
    })
    .await;
    match price {
        Ok(price) => Ok(price),
        Err(_) => Ok(*reserve(cx, 2).await?),
    }
}

#[saga(version = 1, owner = "me")]
pub async fn until_there_is_enough(cx: &mut Saga, stores: Vec<u64>) -> Result<u64, Refusal> {
    let mut total = 0;
    for store in stores {
        total += *reserve(cx, store).await?;
        if total >= 10 {
            return Ok(total);
        }
    }
    Err(Refusal::No)
}

#[saga(version = 1, owner = "me")]
pub async fn the_chosen_one_in_a_tuple(cx: &mut Saga, ids: Vec<u64>) -> Result<Option<u64>, Refusal> {
    let mut chosen = None;
    for id in ids {
        let slot = reserve(cx, id).await?;
        if *look(cx).await? {
            chosen = Some((id, slot));
            break;
        }
        undo(cx, slot).await?;
    }
    let Some((id, slot)) = chosen else { return Ok(None) };
    publish_reserved(cx, slot).await?;
    Ok(Some(id))
}

#[saga(version = 1, owner = "me", deadline = "7d")]
pub async fn the_deadline_ends_the_wait(cx: &mut Saga) -> Result<(), Refusal> {
    join!(cx, { Ok(*reserve(cx, 1).await?) }, { Ok(signal::<Quit>(cx).forever().await) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn daily(cx: &mut Saga) -> Result<(), Refusal> {
    sleep(cx, days(1)).await;
    continue_as_new(cx, daily()).await
}

#[saga(version = 1, owner = "me")]
pub async fn started_in_the_first_turn(cx: &mut Saga, year: u32) -> Result<(), Refusal> {
    if year == 0 {
        start_detached(cx, daily()).await;
    }
    sleep(cx, days(365)).await;
    continue_as_new(cx, started_in_the_first_turn(year + 1)).await
}

#[saga(version = 1, owner = "me")]
pub async fn guarded_unwrap(cx: &mut Saga, is_member: bool) -> Result<Option<u64>, Refusal> {
    let bonus = if is_member { Some(5) } else { None };
    publish(cx, 1).await?;
    if !is_member {
        return Ok(None);
    }
    #[allow(clippy::unwrap_used, reason = "shows that `unwrap` does not count as an exit from the body")]
    let points = bonus.unwrap();
    Ok(Some(points))
}

#[saga(version = 1, owner = "me")]
pub async fn fees_add_up(cx: &mut Saga) -> Result<bool, Refusal> {
    for week in 1..=3 {
        reserve(cx, week).await?;
        if signal::<Quit>(cx).within(days(7)).await.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Has the same name as the trait that the macro uses to emit warnings.
#[derive(Serialize, Deserialize, Signal)]
#[signal(matching = parcel)]
pub struct Warning {
    parcel: String,
    is_urgent: bool,
}

#[saga(version = 1, owner = "me")]
pub async fn matched_by_a_format_string(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    all!(cx, id in ids => {
        let _ = signal::<Warning>(cx).matching(&format!("parcel-{id}")).forever().await;
        Ok(())
    })
    .await?;
    Ok(())
}
