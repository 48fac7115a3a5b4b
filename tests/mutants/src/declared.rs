//! Sagas with `once`, `provisional`, `keeps` and `requires`. Some have a mistake, which the engine must stop.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use crate::sagas::{SagaError, ServiceError, announce, apply, board, pay, remember, reserve, take_back};
use saga_core::simulate::World;
use saga_core::time::days;
use saga_core::{Done, Saga, StepCx, join, saga, sleep, start_detached, step, undo};

#[step(compensable(undo = untrack), idempotent(key), retriable)]
pub async fn track(cx: &StepCx<World>, _parcel: Done<announce>) -> Result<u64, ServiceError> {
    apply(cx)
}

pub async fn untrack(cx: &StepCx<World>, _parcel: Done<announce>, output: Option<&u64>) -> Result<(), ServiceError> {
    take_back(cx, output).await
}

/// Consumes the evidence of its pivot.
#[saga(version = 1, owner = "shop", deadline = "7d")]
pub async fn tracked(cx: &mut Saga) -> Result<(), SagaError> {
    reserve(cx).await?;
    let parcel = announce(cx).await?;
    track(cx, parcel).await?;
    remember(cx).await?;
    Ok(())
}

#[step(irreversible, idempotent(key), requires(pay | board))]
pub async fn deliver(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), SagaError> {
    if pay(cx).await.is_err() {
        board(cx).await?;
    }
    deliver(cx).await?;
    Ok(())
}

#[step(compensable(undo = take_back), idempotent(key), provisional)]
pub async fn lock(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

#[saga(version = 1, owner = "shop", allow(effect_left_behind))]
pub async fn forgetful(cx: &mut Saga, unlocks: bool) -> Result<(), SagaError> {
    let locked = lock(cx).await.ok();
    if let Some(locked) = locked.filter(|_| unlocks) {
        undo(cx, locked).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop", keeps(pay if announce))]
pub async fn unshipped(cx: &mut Saga, ships: bool) -> Result<(), SagaError> {
    pay(cx).await.ok();
    if ships {
        announce(cx).await?;
    }
    Ok(())
}

#[step(no_undo, idempotent(key), retry(max_attempts = 1), once(reminder = 7))]
pub async fn mail(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

#[step(no_undo, idempotent(key), once(reminder = 7))]
pub async fn text(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

/// The error of a `no_undo` step does not prove that it has no effect.
#[saga(version = 1, owner = "shop")]
pub async fn reminders(cx: &mut Saga) -> Result<(), SagaError> {
    if mail(cx).await.is_err() {
        text(cx).await?;
    }
    Ok(())
}

#[step(compensable(undo = take_back), idempotent(key), once(payment = 7))]
pub async fn charge(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

#[saga(version = 1, owner = "shop")]
pub async fn bill(cx: &mut Saga) -> Result<(), SagaError> {
    charge(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn refunded(cx: &mut Saga) -> Result<(), SagaError> {
    charge(cx).await?;
    Err(SagaError::Declined)
}

/// A competitor waits for the claim until it opens a review, and the holder is refunded only after that.
#[saga(version = 1, owner = "shop")]
pub async fn late_refund(cx: &mut Saga) -> Result<(), SagaError> {
    if charge(cx).or_duplicate().await?.is_ok() {
        sleep(cx, days(1)).await;
    }
    Err(SagaError::Declined)
}

/// A sale that is not shipped opens a review, in which an operator may abandon the run and take over its refund.
#[saga(version = 1, owner = "shop", keeps(charge if announce))]
pub async fn abandoned_sale(cx: &mut Saga, ships: bool) -> Result<(), SagaError> {
    let is_first = matches!(charge(cx).or_duplicate().await, Ok(Ok(_)));
    if is_first && ships {
        announce(cx).await?;
    }
    Ok(())
}

/// Its two claims cannot share a commit, so each is written to its register separately.
#[saga(version = 1, owner = "shop")]
pub async fn mailed_bill(cx: &mut Saga) -> Result<(u64, u64), SagaError> {
    join!(cx, { Ok(*charge(cx).await?) }, { Ok(*mail(cx).await?) }).await
}

/// Two runs request the same claims at the same time.
#[saga(version = 1, owner = "shop")]
pub async fn bills(cx: &mut Saga) -> Result<(), SagaError> {
    for _ in 0..2 {
        start_detached(cx, mailed_bill()).await;
    }
    Ok(())
}

/// Each helper has the name of a step, and so hides its mistake from the compiler.
pub mod wrapped {
    use super::deliver;
    use crate::sagas::*;
    use saga_core::{Done, Saga, saga, undo};

    async fn pay(_cx: &mut Saga) -> Result<(), SagaError> {
        Ok(())
    }

    #[saga(version = 1, owner = "shop", allow(shadowed_step))]
    pub async fn unpaid(cx: &mut Saga) -> Result<(), SagaError> {
        pay(cx).await?;
        deliver(cx).await?;
        Ok(())
    }

    async fn remember(cx: &mut Saga, seat: Done<reserve>) -> Result<(), SagaError> {
        Ok(undo(cx, seat).await?)
    }

    #[saga(version = 1, owner = "shop", allow(shadowed_step))]
    pub async fn undone_too_late(cx: &mut Saga) -> Result<(), SagaError> {
        let seat = reserve(cx).await?;
        announce(cx).await?;
        remember(cx, seat).await?;
        Ok(())
    }
}
