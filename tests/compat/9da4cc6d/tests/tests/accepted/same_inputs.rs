//! Correct programs that call one step several times with inputs that look alike.

use saga_tests::prelude::*;
use typed_sagas::{first, new_uuid, part, undo, undo_on_error};

#[derive(Serialize, Deserialize, Signal)]
pub struct Renew;

#[part]
async fn seat(cx: &mut Saga, number: u64) -> Result<(), Refusal> {
    reserve(cx, number).await?;
    Ok(())
}

#[part]
async fn with_a_fee(cx: &mut Saga, number: u64) -> Result<(), Refusal> {
    reserve(cx, number).await?;
    reserve(cx, 500).await?;
    Ok(())
}

#[part]
async fn any_seat(cx: &mut Saga) -> Result<(), Refusal> {
    let number = new_uuid(cx).await.as_u64_pair().0;
    reserve(cx, number).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(seat, any_seat, with_a_fee))]
pub async fn other_values(cx: &mut Saga, number: u64, other: u64) -> Result<(), Refusal> {
    seat(cx, number).await?;
    seat(cx, other).await?;
    seat(cx, number + 1).await?;
    any_seat(cx).await?;
    with_a_fee(cx, 1).await?;
    with_a_fee(cx, 2).await?;
    let mut number = number + 2;
    reserve(cx, number).await?;
    number += 1;
    reserve(cx, number).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn early_or_late(cx: &mut Saga, number: u64, is_early: bool) -> Result<(), Refusal> {
    if is_early {
        reserve(cx, number).await?;
    }
    look(cx).await?;
    if !is_early {
        reserve(cx, number).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn renewed(cx: &mut Saga, number: u64) -> Result<(), Refusal> {
    reserve(cx, number).await?;
    if signal::<Renew>(cx).within(days(30)).await.is_some() {
        reserve(cx, number).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn the_first_is_gone(cx: &mut Saga, number: u64, other: u64) -> Result<(), Refusal> {
    let slot = reserve(cx, number).await?;
    undo(cx, slot).await?;
    reserve(cx, number).await?;
    let both = undo_on_error!(cx, {
        reserve(cx, other).await?;
        reserve(cx, other + 1).await?;
        Ok::<_, Refusal>(())
    })
    .await;
    if both.is_err() {
        reserve(cx, other).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn only_the_winner_stays(cx: &mut Saga, number: u64) -> Result<(), Refusal> {
    first!(
        cx,
        {
            reserve(cx, number).await?;
            sleep(cx, days(1)).await;
            Ok(())
        },
        {
            reserve(cx, number).await?;
            Ok(())
        }
    )
    .await
}

#[saga(version = 1, owner = "me", parts(seat, any_seat))]
pub async fn several_on_purpose(cx: &mut Saga, items: Vec<u64>, amount: u64) -> Result<(), Refusal> {
    for _ in 0..items.len() {
        reserve(cx, amount).await?;
    }
    for wait in &items {
        sleep(cx, days(*wait as u32)).await;
        reserve(cx, amount).await?;
    }
    for item in &items {
        if *item == 0 {
            reserve(cx, amount).await?;
        }
    }
    all!(cx, item in items => {
        seat(cx, item).await?;
        any_seat(cx).await?;
        reserve(cx, 500).await?;
        Ok(())
    })
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn searches_that_stop(cx: &mut Saga, rows: Vec<Vec<u64>>, mut spare: Vec<u64>) -> Result<u64, Refusal> {
    let mut found = None;
    'rows: for row in rows {
        for number in row {
            if let Ok(slot) = reserve(cx, number).await {
                found = Some(slot.into_inner());
                break 'rows;
            }
        }
    }
    while found.is_none()
        && let Some(number) = spare.pop()
    {
        found = child(cx, reservation(number)).await.ok();
    }
    found.ok_or(Refusal::No)
}

#[saga(version = 1, owner = "me")]
pub async fn in_a_loop(cx: &mut Saga, items: Vec<u64>, event: u64, is_early: bool) -> Result<u64, Refusal> {
    let mut last = None;
    for item in items {
        if is_early {
            reserve(cx, item).await?;
        }
        let seat = reserve(cx, event).await?;
        if !is_early {
            reserve(cx, item).await?;
        }
        last = Some(seat.into_inner());
    }
    last.ok_or(Refusal::No)
}

#[saga(version = 1, owner = "me", after_undo = publication(id))]
pub async fn here_or_in_a_child(cx: &mut Saga, id: u64, other: u64, cents: u64) -> Result<bool, Refusal> {
    if reserve(cx, id).await.is_err() {
        child(cx, reservation(id)).await.map_err(|_| Refusal::No)?;
    }
    child(cx, reservation(other)).await.map_err(|_| Refusal::No)?;
    let is_a_gift = cents == 0;
    if is_a_gift {
        reserve(cx, cents).await?;
    }
    Ok(is_a_gift)
}
