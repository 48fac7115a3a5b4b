//! Correct sagas that take another path when they are repeated after a restore.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use crate::sagas::{Decision, SagaError, ServiceError, announce, apply, reserve, send};
use saga_core::simulate::World;
use saga_core::time::days;
use saga_core::{CheckResult, Saga, StepCx, StepError, child, saga, signal, sleep, step};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

#[step(read_only, idempotent)]
pub async fn was_asked_before(cx: &StepCx<World>) -> Result<bool, ServiceError> {
    Ok(cx.env().state::<AtomicBool>().swap(true, Relaxed))
}

#[saga(version = 1, owner = "shop")]
pub async fn send_after(cx: &mut Saga, delay: u32) -> Result<(), StepError<ServiceError>> {
    sleep(cx, days(delay)).await;
    send(cx).await?;
    Ok(())
}

#[step(no_undo, not_idempotent, verifiable(check = find_transfer, settle = "1s"))]
pub async fn transfer(cx: &StepCx<World>) -> Result<(), ServiceError> {
    cx.env().add(cx.key());
    Ok(())
}

async fn find_transfer(cx: &StepCx<World>) -> Result<CheckResult<()>, ServiceError> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "shop")]
pub async fn wage(cx: &mut Saga) -> Result<(), StepError<ServiceError>> {
    was_asked_before(cx).await.map(drop)?;
    transfer(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payroll(cx: &mut Saga) -> Result<(), SagaError> {
    was_asked_before(cx).await.map(drop)?;
    child(cx, wage()).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn postponed(cx: &mut Saga) -> Result<(), SagaError> {
    let delay = if *was_asked_before(cx).await? { 30 } else { 1 };
    child(cx, send_after(delay)).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn sold_out(cx: &mut Saga) -> Result<(), SagaError> {
    reserve(cx).await?;
    if *was_asked_before(cx).await? {
        return Err(SagaError::Declined);
    }
    announce(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn parked(cx: &mut Saga) -> Result<(), SagaError> {
    if *was_asked_before(cx).await? {
        let _ = signal::<Decision>(cx).forever().await;
    } else {
        announce(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn send_and_wait(cx: &mut Saga) -> Result<(), StepError<ServiceError>> {
    was_asked_before(cx).await.map(drop)?;
    send(cx).await?;
    sleep(cx, days(1)).await;
    Ok(())
}

/// The lost execution undoes the reservation, and the repeated one would rely on it.
#[saga(version = 1, owner = "shop")]
pub async fn second_chance(cx: &mut Saga) -> Result<(), SagaError> {
    reserve(cx).await?;
    if !*was_asked_before(cx).await? {
        return Err(SagaError::Declined);
    }
    announce(cx).await?;
    Ok(())
}

/// The repeated execution would have another effect than the lost one.
#[saga(version = 1, owner = "shop")]
pub async fn either(cx: &mut Saga) -> Result<(), SagaError> {
    if *was_asked_before(cx).await? {
        notify(cx).await?;
    } else {
        announce(cx).await?;
    }
    Ok(())
}

/// The repeated execution would complete without the effect of the lost one.
#[saga(version = 1, owner = "shop")]
pub async fn first_time_only(cx: &mut Saga) -> Result<(), SagaError> {
    if !*was_asked_before(cx).await? {
        announce(cx).await?;
    }
    Ok(())
}

#[step(no_undo, idempotent(key))]
pub async fn notify(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

/// Its first step may be refused in one execution, and succeed in the other.
#[saga(version = 1, owner = "shop")]
pub async fn fallback(cx: &mut Saga) -> Result<(), SagaError> {
    if notify(cx).await.is_err() {
        announce(cx).await?;
    }
    Ok(())
}

#[step(irreversible, not_idempotent, verifiable(check = find_transfer, settle = "1s", detects_undo))]
pub async fn final_transfer(cx: &StepCx<World>) -> Result<(), ServiceError> {
    cx.env().add(cx.key());
    Ok(())
}

/// The lost execution has sent a message before the transfer, which a check rules out.
#[saga(version = 1, owner = "shop")]
pub async fn detour(cx: &mut Saga) -> Result<(), SagaError> {
    if !*was_asked_before(cx).await? {
        send(cx).await?;
    }
    final_transfer(cx).await?;
    Ok(())
}
