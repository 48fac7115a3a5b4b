//! Correct sagas that combine several features. They detect their mutants only in an exploration with `.everything()`.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use crate::sagas::{
    Decision, SagaError, ServiceError, announce, apply, board, pack, payment, publish, reserve, take_back,
};
use saga_core::simulate::World;
use saga_core::time::{days, hours, minutes};
use saga_core::{Breaker, Limit, Saga, StepCx, child, first, join, saga, signal, sleep, start_detached, step, undo};

/// Its pivot relies on an effect of its child.
#[saga(version = 1, owner = "shop")]
pub async fn prepaid(cx: &mut Saga) -> Result<(), SagaError> {
    child(cx, payment()).await?;
    sleep(cx, days(1)).await;
    announce(cx).await?;
    Ok(())
}

const HOURLY: Limit = Limit::named("hourly").rate(1, hours(1));

#[step(read_only, idempotent, limit = HOURLY)]
pub async fn quote(_cx: &StepCx<World>) -> Result<u64, ServiceError> {
    Ok(1)
}

/// One branch waits for a rate limit while the other branch's timer expires.
#[saga(version = 1, owner = "shop")]
pub async fn throttled(cx: &mut Saga) -> Result<u64, SagaError> {
    quote(cx).await?;
    first!(cx, { Ok(*quote(cx).await?) }, {
        sleep(cx, minutes(10)).await;
        Ok(0)
    })
    .await
}

/// Its second call waits for the rate, and no timer would wake it.
#[saga(version = 1, owner = "shop")]
pub async fn queued(cx: &mut Saga) -> Result<u64, SagaError> {
    quote(cx).await?;
    Ok(*quote(cx).await?)
}

const EXCHANGE: Breaker = Breaker::named("exchange");

#[step(read_only, idempotent, breaker = EXCHANGE)]
pub async fn exchange_rate(_cx: &StepCx<World>) -> Result<u64, ServiceError> {
    Ok(1)
}

/// A maintenance window can start while it sleeps.
#[saga(version = 1, owner = "shop")]
pub async fn converted(cx: &mut Saga) -> Result<u64, SagaError> {
    sleep(cx, minutes(10)).await;
    Ok(*exchange_rate(cx).await?)
}

/// A simulated long outage outlasts this `max_wait`.
const COURIER: Breaker = Breaker::named("courier").failure_threshold(1).max_wait(hours(1));

#[step(compensable(undo = take_back), idempotent(key), breaker = COURIER)]
pub async fn book_courier(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    apply(cx)
}

/// A long outage opens a review, which the run closes under `Defaults::V1` when the service is back.
#[saga(version = 1, owner = "shop")]
pub async fn pickup(cx: &mut Saga) -> Result<(), SagaError> {
    book_courier(cx).await?;
    Ok(())
}

#[step(irreversible, not_idempotent, unknown = review, retry(max_attempts = 2, initial_interval = "20s"))]
pub async fn transfer(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    cx.env().add(cx.key());
    Ok(1)
}

/// A provider's report about the transfer's first attempt can arrive during the second attempt.
#[saga(version = 1, owner = "shop")]
pub async fn payout(cx: &mut Saga) -> Result<u64, SagaError> {
    Ok(*transfer(cx).await?)
}

/// If a signal arrives while the branches start, the store rejects the write that records the transfer's attempt, and
/// the worker has to write it again.
#[saga(version = 1, owner = "shop")]
pub async fn timed_payout(cx: &mut Saga) -> Result<u64, SagaError> {
    sleep(cx, hours(1)).await;
    let (paid, _) = join!(cx, { Ok::<_, SagaError>(*transfer(cx).await?) }, {
        Ok(signal::<Decision>(cx).within(days(1)).await.is_some())
    })
    .await?;
    Ok(paid)
}

/// After a rewind to `pack`, the body could use a reservation that it has released.
#[saga(version = 1, owner = "shop")]
pub async fn released(cx: &mut Saga) -> Result<u64, SagaError> {
    let slot = reserve(cx).await?;
    pack(cx).await?;
    if signal::<Decision>(cx).within(days(1)).await.is_some() {
        return Ok(*publish(cx, slot).await?);
    }
    undo(cx, slot).await?;
    sleep(cx, days(1)).await;
    Err(SagaError::Declined)
}

pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn expiring(cx: &mut Saga) -> Result<(), SagaError> {
        sleep(cx, hours(1)).await;
        board(cx).await?;
        let _ = signal::<Decision>(cx).forever().await;
        Ok(())
    }
}

/// Adds a deadline, which also applies to the open runs of the first version.
#[saga(version = 2, owner = "shop", deadline = "7d", continues = v1::expiring)]
pub async fn expiring(cx: &mut Saga) -> Result<(), SagaError> {
    sleep(cx, hours(1)).await;
    board(cx).await?;
    let _ = signal::<Decision>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop", exclusive(account))]
pub async fn deposit(cx: &mut Saga, account: u64) -> Result<u64, SagaError> {
    sleep(cx, hours(1)).await;
    Ok(account)
}

/// Two deposits queue while the first one holds their `exclusive` key.
#[saga(version = 1, owner = "shop")]
pub async fn deposits(cx: &mut Saga) -> Result<(), SagaError> {
    for _ in 0..3 {
        start_detached(cx, deposit(7)).await;
        sleep(cx, minutes(1)).await;
    }
    Ok(())
}
