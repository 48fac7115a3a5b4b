//! The sagas of the scenarios. Most pass a label to the mock remote service, which counts requests by label.

use super::remote::{BULK, FAILING, Remote};
use saga_core::{Breaker, Limit, PlainFailure, Saga, Signal, StepCx, all, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// The requests per second that [`rate_limited`](enum@rate_limited) may send.
pub(super) const RATE: u32 = 5;

const PROVIDER: Limit = Limit::named("provider").rate(RATE, Duration::from_secs(1));

/// The requests that [`pooled`](enum@pooled) may have in flight.
pub(super) const PERMITS: u32 = 5;

const POOL: Limit = Limit::named("pool").max_concurrent(PERMITS);

const GATEWAY: Breaker = Breaker::named("gateway");

#[derive(Debug, Serialize, Deserialize, Signal)]
pub(super) struct Proceed;

/// Only its undo reaches the remote service.
#[step(compensable(undo = refund), idempotent)]
async fn book(_cx: &StepCx<Arc<Remote>>, _label: &str) -> Result<(), PlainFailure> {
    Ok(())
}
async fn refund(cx: &StepCx<Arc<Remote>>, label: &str, _made: Option<&()>) -> Result<(), PlainFailure> {
    cx.env().serve(label).await;
    Ok(())
}

#[step(no_undo, idempotent, timeout = "1h")]
async fn send(cx: &StepCx<Arc<Remote>>, label: &str) -> Result<(), PlainFailure> {
    cx.env().serve(label).await;
    Ok(())
}

#[step(no_undo, idempotent)]
async fn confirm(cx: &StepCx<Arc<Remote>>, label: &str) -> Result<(), PlainFailure> {
    cx.env().serve(label).await;
    Ok(())
}

/// Sends one request. A run that `waits` sends it after a signal, or as the refund after a cancel.
#[saga(version = 1, owner = "benches")]
pub(super) async fn newsletter(cx: &mut Saga, label: String, waits: bool) -> Result<(), PlainFailure> {
    if waits {
        book(cx, &label).await?;
        signal::<Proceed>(cx).forever().await;
    }
    send(cx, &label).await?;
    Ok(())
}

/// Behaves like [`newsletter`](enum@newsletter), as another saga with another last step.
#[saga(version = 1, owner = "benches")]
pub(super) async fn checkout(cx: &mut Saga, label: String, waits: bool) -> Result<(), PlainFailure> {
    if waits {
        book(cx, &label).await?;
        signal::<Proceed>(cx).forever().await;
    }
    confirm(cx, &label).await?;
    Ok(())
}

/// Sends one request under an exclusive key. A run that `waits` holds the key until a signal arrives.
#[saga(version = 1, owner = "benches", exclusive(account))]
pub(super) async fn deposit(cx: &mut Saga, account: u32, label: String, waits: bool) -> Result<(), PlainFailure> {
    let _ = account;
    if waits {
        signal::<Proceed>(cx).forever().await;
    }
    confirm(cx, &label).await?;
    Ok(())
}

#[step(no_undo, idempotent, limit = PROVIDER)]
async fn send_limited(cx: &StepCx<Arc<Remote>>, label: &str) -> Result<(), PlainFailure> {
    cx.env().serve(label).await;
    Ok(())
}

#[saga(version = 1, owner = "benches")]
pub(super) async fn rate_limited(cx: &mut Saga, label: String) -> Result<(), PlainFailure> {
    send_limited(cx, &label).await?;
    Ok(())
}

#[step(no_undo, idempotent, limit = POOL)]
async fn send_pooled(cx: &StepCx<Arc<Remote>>, label: &str) -> Result<(), PlainFailure> {
    cx.env().serve(label).await;
    Ok(())
}

#[saga(version = 1, owner = "benches")]
pub(super) async fn pooled(cx: &mut Saga, label: String) -> Result<(), PlainFailure> {
    send_pooled(cx, &label).await?;
    Ok(())
}

#[step(no_undo, idempotent, breaker = GATEWAY)]
async fn submit(cx: &StepCx<Arc<Remote>>, label: &str) -> Result<(), PlainFailure> {
    cx.env().try_serve(label).await
}

#[saga(version = 1, owner = "benches")]
pub(super) async fn submission(cx: &mut Saga, label: String) -> Result<(), PlainFailure> {
    submit(cx, &label).await?;
    Ok(())
}

#[step(irreversible, idempotent, once(payment = _order), breaker = GATEWAY, timeout = "5s", total_timeout = "20s")]
async fn pay_main(cx: &StepCx<Arc<Remote>>, _order: u32) -> Result<(), PlainFailure> {
    cx.env().try_serve(FAILING).await
}

#[step(irreversible, idempotent, once(payment = _order))]
async fn pay_backup(cx: &StepCx<Arc<Remote>>, _order: u32) -> Result<(), PlainFailure> {
    cx.env().try_serve(BULK).await
}

/// Falls back to a second provider, because the first one always fails.
#[saga(version = 1, owner = "benches")]
pub(super) async fn payment(cx: &mut Saga, number: u32) -> Result<(), PlainFailure> {
    if pay_main(cx, number).await.is_err() {
        pay_backup(cx, number).await?;
    }
    Ok(())
}

#[step(compensable(undo = give_back), idempotent, once(coupon = _coupon))]
async fn redeem(cx: &StepCx<Arc<Remote>>, _coupon: u32, label: &str) -> Result<(), PlainFailure> {
    cx.env().try_serve(label).await
}
async fn give_back(
    _cx: &StepCx<Arc<Remote>>,
    _coupon: u32,
    _label: &str,
    _made: Option<&()>,
) -> Result<(), PlainFailure> {
    Ok(())
}

/// Redeems a coupon, and stays open until a signal arrives.
#[saga(version = 1, owner = "benches")]
pub(super) async fn coupon_checkout(cx: &mut Saga, coupon: u32, label: String) -> Result<(), PlainFailure> {
    redeem(cx, coupon, &label).await?;
    signal::<Proceed>(cx).forever().await;
    Ok(())
}

#[step(compensable(undo = void), idempotent, amount(value = cents, currency = "EUR"))]
async fn charge(_cx: &StepCx<Arc<Remote>>, cents: u64) -> Result<u64, PlainFailure> {
    Ok(cents)
}
async fn void(_cx: &StepCx<Arc<Remote>>, _cents: u64, _made: Option<&u64>) -> Result<(), PlainFailure> {
    Ok(())
}

/// Declares an amount, so its workers update the amount gauges.
#[saga(version = 1, owner = "benches")]
pub(super) async fn order(cx: &mut Saga, waits: bool) -> Result<(), PlainFailure> {
    charge(cx, 900).await?;
    if waits {
        signal::<Proceed>(cx).forever().await;
    }
    Ok(())
}

#[step(irreversible, idempotent, retriable)]
async fn pay(cx: &StepCx<Arc<Remote>>, employee: u32) -> Result<(), PlainFailure> {
    cx.env().pay(employee)
}

#[saga(version = 1, owner = "benches")]
pub(super) async fn payroll(cx: &mut Saga, employees: u32) -> Result<(), PlainFailure> {
    all!(cx, employee in 0..employees, at most 500 => { pay(cx, employee).await?; Ok(()) }).await?;
    Ok(())
}

#[step(no_undo, idempotent)]
async fn inspect(_cx: &StepCx<Arc<Remote>>, _text: &str) -> Result<(), PlainFailure> {
    Ok(())
}

/// Passes its input unchanged to five steps.
#[saga(version = 1, owner = "benches")]
pub(super) async fn document(cx: &mut Saga, text: String) -> Result<(), PlainFailure> {
    for _ in 0..5 {
        inspect(cx, &text).await?;
    }
    Ok(())
}
