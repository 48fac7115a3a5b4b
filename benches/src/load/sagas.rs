//! The sagas of the scenarios. Most pass a label to the mock remote service, which counts requests by label.

use super::remote::Remote;
use saga_core::{Limit, PlainFailure, Saga, Signal, StepCx, all, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// The requests per second that [`rate_limited`](enum@rate_limited) may send.
pub(super) const RATE: u32 = 5;

const PROVIDER: Limit = Limit::named("provider").rate(RATE, Duration::from_secs(1));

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
