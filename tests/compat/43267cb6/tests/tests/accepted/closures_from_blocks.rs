//! A block that reads an outer `mut` variable may return a value whose type contains a closure.

use saga_tests::prelude::*;
use typed_sagas::undo_on_error;

#[saga(version = 1, owner = "me")]
pub async fn in_a_variable(cx: &mut Saga, mut ids: Vec<u64>) -> Result<u64, Refusal> {
    ids.sort_unstable();
    let booked = undo_on_error!(cx, {
        let slot = *reserve(cx, ids.iter().sum()).await?;
        let price = move |count: u64| count * slot;
        if slot == 0 {
            return Ok(price);
        }
        Ok(price)
    })
    .await;
    Ok(booked?(2))
}

#[saga(version = 1, owner = "me")]
pub async fn in_an_iterator(cx: &mut Saga, mut ids: Vec<u64>) -> Result<u64, Refusal> {
    ids.sort_unstable();
    let booked = undo_on_error!(cx, {
        let slot = *reserve(cx, ids.iter().sum()).await?;
        if slot > 0 { Ok((0..3).map(move |count| count * slot).rev()) } else { Err(Refusal::No) }
    })
    .await;
    Ok(booked?.sum())
}

#[saga(version = 1, owner = "me")]
pub async fn beside_an_inferred_value(cx: &mut Saga, mut ids: Vec<u64>) -> Result<u64, Refusal> {
    ids.sort_unstable();
    let booked: Result<(_, Vec<u64>), _> = undo_on_error!(cx, {
        let slot = *reserve(cx, ids.iter().sum()).await?;
        Ok((move || slot, (0..3).map(|count| count * slot).collect()))
    })
    .await;
    Ok(booked?.0())
}

#[saga(version = 1, owner = "me")]
pub async fn converted_by_a_closure(cx: &mut Saga, mut ids: Vec<u64>) -> Result<u128, Refusal> {
    ids.sort_unstable();
    let booked =
        undo_on_error!(cx, { Ok(reserve(cx, ids.iter().sum()).await?.checked_add(1).map(|slot| (slot / 2).into())) })
            .await;
    booked?.ok_or(Refusal::No)
}

#[saga(version = 1, owner = "me")]
pub async fn from_loops(cx: &mut Saga, mut ids: Vec<u64>) -> Result<u64, Refusal> {
    ids.sort_unstable();
    let returned = undo_on_error!(cx, {
        for id in ids.iter() {
            let slot = *reserve(cx, *id).await?;
            if slot > 0 {
                return Ok(move || slot);
            }
        }
        Err(Refusal::No)
    })
    .await;
    let listed = undo_on_error!(cx, {
        loop {
            let slot = *reserve(cx, ids.iter().sum()).await?;
            if slot > 0 {
                break Ok(vec![move || slot]);
            }
        }
    })
    .await;
    Ok(returned?() + listed?[0]())
}

#[saga(version = 1, owner = "me")]
pub async fn inferred_through_a_closure(cx: &mut Saga, mut text: String) -> Result<u64, Refusal> {
    text.push('0');
    let parsed = undo_on_error!(cx, {
        reserve(cx, 1).await?;
        text.parse().map_err(|_| Refusal::No)
    })
    .await;
    parsed.or(Ok(0))
}
