//! Correct sagas whose services are slow, store their errors or forget keys.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use crate::sagas::{SagaError, ServiceError, announce, find_sent, take_back};
use saga_core::simulate::World;
use saga_core::{Saga, StepCx, all, saga, step};

/// Declares no `settle`, and its service accepts a request that arrives after the undo.
#[step(compensable(undo = take_back), verifiable(check = find_sent), idempotent(key), retry(max_attempts = 1))]
pub async fn book(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    if !cx.env().holds(cx.key()) {
        cx.env().add(cx.key());
    }
    Ok(1)
}

#[saga(version = 1, owner = "shop")]
pub async fn booking(cx: &mut Saga) -> Result<u64, SagaError> {
    Ok(*book(cx).await?)
}

/// Its backoff outlasts its quiet time. The engine sees its request, as it sees those of the HTTP client.
#[step(
    irreversible,
    verifiable(check = find_sent, settle = "1s"),
    not_idempotent,
    timeout = "5s",
    retry(max_attempts = 2, initial_interval = "20s")
)]
pub async fn post(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    cx.mark_possible_effect();
    cx.env().add(cx.key());
    Ok(1)
}

#[saga(version = 1, owner = "shop")]
pub async fn letter(cx: &mut Saga) -> Result<u64, SagaError> {
    Ok(*post(cx).await?)
}

#[step(irreversible, idempotent)]
pub async fn write_balance(_cx: &StepCx<World>) -> Result<(), ServiceError> {
    Ok(())
}

/// A late write would overwrite that of the key's next holder.
#[saga(version = 1, owner = "shop", exclusive(account))]
pub async fn update(cx: &mut Saga, account: u64) -> Result<u64, SagaError> {
    write_balance(cx).await?;
    Ok(account)
}

#[step(irreversible, retriable, idempotent(key), retry(max_attempts = 1))]
pub async fn pay_out(cx: &StepCx<World>, supplier: u64) -> Result<u64, ServiceError> {
    cx.env().apply(cx.key());
    Ok(supplier)
}

#[saga(version = 1, owner = "shop")]
pub async fn payouts(cx: &mut Saga) -> Result<(), SagaError> {
    all!(cx, supplier in [1, 2] => { Ok::<_, SagaError>(*pay_out(cx, supplier).await?) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn funded_payout(cx: &mut Saga) -> Result<u64, SagaError> {
    announce(cx).await?;
    Ok(*pay_out(cx, 1).await?)
}

#[step(compensable(undo = take_back, expires_after = "30m"), idempotent(key))]
pub async fn hold_deposit(cx: &StepCx<World>) -> Result<u64, ServiceError> {
    cx.env().apply(cx.key());
    Ok(1)
}

/// The lease of a dead worker outlasts the time in which the deposit can be undone.
#[saga(version = 1, owner = "shop", deadline = "10m")]
pub async fn rental(cx: &mut Saga) -> Result<u64, SagaError> {
    Ok(*hold_deposit(cx).await?)
}
