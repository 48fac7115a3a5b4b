//! A block that may be undone can read or move an outer `mut` variable, and change it where that is harmless.
#![deny(deprecated, unfulfilled_lint_expectations)]

use saga_tests::prelude::*;
use typed_sagas::{first, part, undo_on_error};

struct Prices(u64);

impl Prices {
    fn insert(&self, id: u64) -> u64 {
        self.0 + id
    }

    fn lock(&self) -> u64 {
        self.0
    }
}

#[saga(version = 1, owner = "me")]
pub async fn reads_and_moves(cx: &mut Saga, mut ids: Vec<u64>, mut name: String) -> Result<usize, Refusal> {
    let mut prices = Prices(1);
    prices.0 += 1;
    ids.sort_unstable();
    name.push('!');
    let booked: Result<(&str, Vec<u64>), _> = undo_on_error!(cx, {
        let (trimmed, mut slots) = (name.trim(), Vec::new());
        for id in ids.into_iter().rev() {
            slots.push(prices.insert(*reserve(cx, id).await?) + prices.lock());
        }
        Ok((trimmed, slots.into_iter().rev().collect()))
    })
    .await;
    Ok(booked?.0.len())
}

#[part]
async fn reads_a_reference(cx: &mut Saga, ids: &mut Vec<u64>) -> Result<(), Refusal> {
    ids.push(1);
    first!(cx, { reserve(cx, ids.iter().sum()).await }, { reserve(cx, ids[0].pow(2)).await }).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn changes_harmlessly(cx: &mut Saga) -> Result<u64, Refusal> {
    let mut slots = Vec::new();
    undo_on_error!(cx, {
        slots.extend_from_slice(&[*reserve(cx, 1).await?]);
        reserve(cx, 2).await
    })
    .await?;
    let _ = undo_on_error!(cx, {
        slots.extend_from_slice(&[*reserve(cx, 3).await?]);
        Ok(())
    })
    .await;
    Ok(slots.iter().sum())
}

#[saga(version = 1, owner = "me", allow(outlives_branch))]
pub async fn keeps_a_log(cx: &mut Saga) -> Result<String, Refusal> {
    let mut log = String::new();
    let _ = undo_on_error!(cx, {
        reserve(cx, 1).await?;
        log.push_str("tried the second");
        reserve(cx, 2).await
    })
    .await;
    Ok(log)
}
