//! Sagas that together cover every class of step, waits, a pivot with the steps after it, branches and children.
//!
//! They are correct, so any finding of the simulator is a bug in the engine.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use saga_core::simulate::World;
use saga_core::{
    CheckResult, Done, Failure, Saga, Signal, StepCx, StepError, child, continue_as_new, join, saga, signal, step,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum ServiceError {
    #[failure(refused)]
    #[error("refused")]
    Refused,
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum SagaError {
    #[error(transparent)]
    Step(#[from] StepError<ServiceError>),
    #[error("{0}")]
    Child(#[from] StepError<StepError<ServiceError>>),
    #[error("declined")]
    Declined,
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Decision(pub bool);

pub fn apply(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    cx.env().apply(cx.key());
    Ok(1)
}

fn revert(cx: &StepCx<World>) -> Result<(), ServiceError> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

fn look_up(cx: &StepCx<World>) -> Result<CheckResult<u64>, ServiceError> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(1) } else { CheckResult::NotApplied })
}

macro_rules! step_with_undo {
    ($name:ident, $undo:ident, [$($class:tt)*]) => {
        #[step(compensable(undo = $undo, retry(max_attempts = 1)), $($class)*)]
        pub async fn $name(cx: &StepCx<World>) -> Result<u64, ServiceError> {
            apply(cx)
        }
        pub async fn $undo(cx: &StepCx<World>, _output: Option<&u64>) -> Result<(), ServiceError> {
            revert(cx)
        }
    };
}

step_with_undo!(reserve, release, [idempotent(key), retry(max_attempts = 2)]);
step_with_undo!(pack, unpack, [idempotent(key), retry(max_attempts = 2)]);
step_with_undo!(pay, give_back, [idempotent(key), retry(max_attempts = 2)]);
step_with_undo!(board, get_off, [idempotent(key), retry(max_attempts = 2)]);

/// Is not idempotent, so an unknown outcome is resolved by its check.
#[step(
    compensable(undo = take_back, retry(max_attempts = 2)),
    verifiable(check = find_sent, settle = "10s"),
    not_idempotent,
    retry(max_attempts = 2)
)]
pub async fn send(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    cx.env().add(cx.key());
    Ok(1)
}

pub async fn take_back(cx: &StepCx<World>, _output: Option<&u64>) -> Result<(), ServiceError> {
    revert(cx)
}

pub async fn find_sent(cx: &StepCx<World>) -> Result<CheckResult<u64>, ServiceError> {
    look_up(cx)
}

/// Consumes the reservation. This step is `no_undo`, so once it completes, an unwind undoes neither the step nor the
/// reservation.
#[step(verifiable(check = find_moved), no_undo, idempotent(key))]
pub async fn take_over(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<u64, ServiceError> {
    apply(cx)
}

pub async fn find_moved(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<CheckResult<u64>, ServiceError> {
    look_up(cx)
}

/// Consumes the reservation, and can be undone.
#[step(compensable(undo = hand_back, retry(max_attempts = 2)), idempotent(key), retry(max_attempts = 2))]
pub async fn hold(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<u64, ServiceError> {
    apply(cx)
}

pub async fn hand_back(cx: &StepCx<World>, _slot: Done<reserve>, _output: Option<&u64>) -> Result<(), ServiceError> {
    revert(cx)
}

#[saga(version = 1, owner = "support")]
pub async fn held(cx: &mut Saga) -> Result<(), StepError<ServiceError>> {
    let slot = reserve(cx).await?;
    hold(cx, slot).await?;
    board(cx).await?;
    Ok(())
}

#[step(irreversible, verifiable(check = find_published, settle = "10s"), idempotent(key))]
pub async fn publish(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<u64, ServiceError> {
    apply(cx)
}

pub async fn find_published(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<CheckResult<u64>, ServiceError> {
    look_up(cx)
}

#[step(irreversible, idempotent(key))]
pub async fn announce(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

/// Follows a pivot, so it is retried until it succeeds.
#[step(compensable(undo = forget), idempotent(key), retriable)]
pub async fn remember(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

pub async fn forget(cx: &StepCx<World>, _output: Option<&u64>) -> Result<(), ServiceError> {
    revert(cx)
}

/// Always unwinds.
#[saga(version = 1, owner = "support")]
pub async fn undone(cx: &mut Saga) -> Result<u64, SagaError> {
    reserve(cx).await?;
    send(cx).await?;
    pack(cx).await?;
    Err(SagaError::Declined)
}

/// Always unwinds, after one step has consumed another step's evidence.
#[saga(version = 1, owner = "support")]
pub async fn moved(cx: &mut Saga) -> Result<u64, SagaError> {
    let slot = reserve(cx).await?;
    take_over(cx, slot).await?;
    Err(SagaError::Declined)
}

#[saga(version = 1, owner = "support", deadline = "7d")]
pub async fn approval(cx: &mut Saga) -> Result<u64, SagaError> {
    let slot = reserve(cx).await?;
    match signal::<Decision>(cx).within(Duration::from_secs(3 * 86_400)).await {
        Some(Decision(true)) => {}
        _ => return Err(SagaError::Declined),
    }
    Ok(publish(cx, slot).await?.into_inner())
}

/// Can be signalled and cancelled through the handles of its states.
#[saga(version = 1, owner = "support", state = TypedState)]
pub async fn typed(cx: &mut Saga) -> Result<u64, SagaError> {
    reserve(cx).await?;
    let _ = signal::<Decision>(cx).within(Duration::from_secs(86_400)).await;
    Ok(pack(cx).await?.into_inner())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "support")]
pub struct Verdict(pub bool);

/// Takes its signal from a program or from a person.
#[saga(version = 1, owner = "support")]
pub async fn asking(cx: &mut Saga) -> Result<bool, SagaError> {
    Ok(signal::<Verdict>(cx).forever().await.0)
}

/// Has the same wait in each turn, so that only the turn tells a stale signal from a current one.
#[saga(version = 1, owner = "support", state = RoundsState)]
pub async fn rounds(cx: &mut Saga) -> Result<(), SagaError> {
    let _ = signal::<Decision>(cx).forever().await;
    continue_as_new(cx, rounds()).await
}

/// Waits twice for the same signal type.
#[saga(version = 1, owner = "support")]
pub async fn twice(cx: &mut Saga) -> Result<u64, SagaError> {
    reserve(cx).await?;
    for _ in 0..2 {
        let _ = signal::<Decision>(cx).within(Duration::from_secs(86_400)).await;
    }
    Ok(pack(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support", deadline = "7d")]
pub async fn past_pivot(cx: &mut Saga) -> Result<u64, SagaError> {
    reserve(cx).await?;
    announce(cx).await?;
    let remembered = remember(cx).await?;
    Ok(remembered.into_inner())
}

/// Two branches of two steps each, followed by a pivot.
#[saga(version = 1, owner = "support")]
pub async fn pair(cx: &mut Saga) -> Result<u64, SagaError> {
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
pub async fn payment(cx: &mut Saga) -> Result<u64, StepError<ServiceError>> {
    Ok(pay(cx).await?.into_inner())
}

#[saga(version = 1, owner = "cashiers")]
pub async fn waiting_payment(cx: &mut Saga) -> Result<u64, StepError<ServiceError>> {
    let _ = signal::<Decision>(cx).within(Duration::from_secs(86_400)).await;
    Ok(pay(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support")]
pub async fn trip(cx: &mut Saga) -> Result<u64, SagaError> {
    let paid = child(cx, payment()).await?;
    board(cx).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "support")]
pub async fn waiting(cx: &mut Saga) -> Result<u64, SagaError> {
    board(cx).await?;
    Ok(child(cx, waiting_payment()).await?)
}

#[saga(version = 1, owner = "support")]
pub async fn race(cx: &mut Saga) -> Result<u64, SagaError> {
    saga_core::first!(cx, { Ok(*pay(cx).await?) }, { Ok(*board(cx).await?) }).await
}
