//! The sagas that are walked: between them every class of step, waits, a pivot and what may follow it, branches and children.
//!
//! They are right. Whatever a walk finds is the core's fault.
#![allow(missing_docs, unreachable_pub, reason = "a step's name and its properties say all there is")]

use saga_core::simulate::World;
use saga_core::{Done, Failure, Found, Saga, Signal, StepCx, StepError, child, join, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum Gone {
    #[failure(refused)]
    #[error("refused")]
    Refused,
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum Unhappy {
    #[error(transparent)]
    Step(#[from] StepError<Gone>),
    #[error("{0}")]
    Child(#[from] StepError<StepError<Gone>>),
    #[error("no")]
    No,
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Decision(pub bool);

fn apply(cx: &StepCx<World>) -> Result<u64, Gone> {
    cx.env().apply(cx.key());
    Ok(1)
}

fn revert(cx: &StepCx<World>) -> Result<(), Gone> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

fn look(cx: &StepCx<World>) -> Result<Found<u64>, Gone> {
    Ok(if cx.env().holds(cx.effect_key()) { Found::Applied(1) } else { Found::NotApplied })
}

macro_rules! step_with_undo {
    ($name:ident, $undo:ident, [$($class:tt)*]) => {
        #[step(compensable(undo = $undo, retry(times = 1)), $($class)*)]
        pub async fn $name(cx: &StepCx<World>) -> Result<u64, Gone> {
            apply(cx)
        }
        pub async fn $undo(cx: &StepCx<World>, _made: Option<&u64>) -> Result<(), Gone> {
            revert(cx)
        }
    };
}

step_with_undo!(reserve, release, [idempotent(key), retry(times = 2)]);
step_with_undo!(pack, unpack, [idempotent(key), retry(times = 2)]);
step_with_undo!(pay, give_back, [idempotent(key), retry(times = 2)]);
step_with_undo!(board, get_off, [idempotent(key), retry(times = 2)]);

/// Sent once only, and looked up where its outcome is not known.
#[step(
    compensable(undo = take_back, retry(times = 2)),
    verifiable(check = find_sent, settle = "10s"),
    not_idempotent,
    retry(times = 2)
)]
pub async fn send(cx: &StepCx<World>) -> Result<u64, Gone> {
    cx.env().add(cx.key());
    Ok(1)
}

pub async fn take_back(cx: &StepCx<World>, _made: Option<&u64>) -> Result<(), Gone> {
    revert(cx)
}

pub async fn find_sent(cx: &StepCx<World>) -> Result<Found<u64>, Gone> {
    look(cx)
}

/// Takes over what was reserved. It may stay, and so the reservation stays too.
#[step(verifiable(check = find_moved), may_stay, idempotent(key))]
pub async fn take_over(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<u64, Gone> {
    apply(cx)
}

pub async fn find_moved(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<Found<u64>, Gone> {
    look(cx)
}

/// Takes over what was reserved, and can be undone.
#[step(compensable(undo = hand_back, retry(times = 2)), idempotent(key), retry(times = 2))]
pub async fn hold(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<u64, Gone> {
    apply(cx)
}

pub async fn hand_back(cx: &StepCx<World>, _slot: Done<reserve>, _made: Option<&u64>) -> Result<(), Gone> {
    revert(cx)
}

#[saga(version = 1, owner = "desk")]
pub async fn held(cx: &mut Saga) -> Result<(), StepError<Gone>> {
    let slot = reserve(cx).await?;
    hold(cx, slot).await?;
    board(cx).await?;
    Ok(())
}

#[step(irreversible, verifiable(check = find_published, settle = "10s"), idempotent(key))]
pub async fn publish(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<u64, Gone> {
    apply(cx)
}

pub async fn find_published(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<Found<u64>, Gone> {
    look(cx)
}

#[step(irreversible, idempotent(key))]
pub async fn announce(cx: &StepCx<World>) -> Result<u64, Gone> {
    apply(cx)
}

/// Follows a pivot: it goes on until it is done.
#[step(compensable(undo = forget), idempotent(key), retriable)]
pub async fn remember(cx: &StepCx<World>) -> Result<u64, Gone> {
    apply(cx)
}

pub async fn forget(cx: &StepCx<World>, _made: Option<&u64>) -> Result<(), Gone> {
    revert(cx)
}

/// Always undone.
#[saga(version = 1, owner = "desk")]
pub async fn undone(cx: &mut Saga) -> Result<u64, Unhappy> {
    reserve(cx).await?;
    send(cx).await?;
    pack(cx).await?;
    Err(Unhappy::No)
}

/// Always undone, after one step has taken over what another made.
#[saga(version = 1, owner = "desk")]
pub async fn moved(cx: &mut Saga) -> Result<u64, Unhappy> {
    let slot = reserve(cx).await?;
    take_over(cx, slot).await?;
    Err(Unhappy::No)
}

#[saga(version = 1, owner = "desk", deadline = "7d")]
pub async fn approval(cx: &mut Saga) -> Result<u64, Unhappy> {
    let slot = reserve(cx).await?;
    match signal::<Decision>(cx).within(Duration::from_secs(3 * 86_400)).await {
        Some(Decision(true)) => {}
        _ => return Err(Unhappy::No),
    }
    Ok(publish(cx, slot).await?.into_inner())
}

/// Two waits for the same message.
#[saga(version = 1, owner = "desk")]
pub async fn twice(cx: &mut Saga) -> Result<u64, Unhappy> {
    reserve(cx).await?;
    for _ in 0..2 {
        let _ = signal::<Decision>(cx).within(Duration::from_secs(86_400)).await;
    }
    Ok(pack(cx).await?.into_inner())
}

#[saga(version = 1, owner = "desk", deadline = "7d")]
pub async fn told(cx: &mut Saga) -> Result<u64, Unhappy> {
    reserve(cx).await?;
    announce(cx).await?;
    let remembered = remember(cx).await?;
    Ok(remembered.into_inner())
}

/// Two branches of two steps each, and one that needs both.
#[saga(version = 1, owner = "desk")]
pub async fn pair(cx: &mut Saga) -> Result<u64, Unhappy> {
    let (slot, _) = join!(
        cx,
        {
            let slot = reserve(cx).await?;
            pack(cx).await?;
            Ok(slot)
        },
        {
            pay(cx).await?;
            Ok(board(cx).await?.into_inner())
        }
    )
    .await?;
    Ok(publish(cx, slot).await?.into_inner())
}

#[saga(version = 1, owner = "cashiers")]
pub async fn payment(cx: &mut Saga) -> Result<u64, StepError<Gone>> {
    Ok(pay(cx).await?.into_inner())
}

#[saga(version = 1, owner = "cashiers")]
pub async fn patience(cx: &mut Saga) -> Result<u64, StepError<Gone>> {
    let _ = signal::<Decision>(cx).within(Duration::from_secs(86_400)).await;
    Ok(pay(cx).await?.into_inner())
}

#[saga(version = 1, owner = "desk")]
pub async fn trip(cx: &mut Saga) -> Result<u64, Unhappy> {
    let paid = child(cx, payment()).await?;
    board(cx).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "desk")]
pub async fn waiting(cx: &mut Saga) -> Result<u64, Unhappy> {
    board(cx).await?;
    Ok(child(cx, patience()).await?)
}

#[saga(version = 1, owner = "desk")]
pub async fn race(cx: &mut Saga) -> Result<u64, Unhappy> {
    saga_core::first!(cx, { Ok(*pay(cx).await?) }, { Ok(*board(cx).await?) }).await
}
