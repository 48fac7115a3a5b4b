//! Sagas whose backoffs last an hour, so that only an operator ends them within a test.

use saga_core::contract::Retry;
use saga_core::time::hours;
use saga_core::{CheckResult, Limit, Saga, StepCx, StepError, UndoCx, all, child, saga, start_detached, step};
use saga_faults::{FakeRemote, RemoteError};

type Failed = StepError<RemoteError>;

const SLOW: Retry = Retry::doubling(hours(1), hours(1)).max_attempts(5);
const TEXTS: Limit = Limit::named("texts").rate(1, hours(1));

#[step(
    compensable(undo = void, retry = SLOW),
    idempotent(key),
    retry = SLOW,
    timeout = "10m",
    amount(value = cents, currency = "USD")
)]
pub async fn hold(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("hold", cx.key(), 1).await
}

pub async fn void(cx: &UndoCx<FakeRemote>, _cents: u64, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("void", cx.undo_key(), -1).await.map(drop)
}

#[step(
    irreversible,
    not_idempotent,
    unknown = review,
    timeout = "2s",
    redact(iban),
    amount(value = cents, currency = "EUR"),
    approval(above = 100_000)
)]
pub async fn transfer(cx: &StepCx<FakeRemote>, iban: &str, cents: u64) -> Result<u64, RemoteError> {
    cx.env().note(format!("{iban} {cents}"));
    cx.env().act("transfer", cx.key(), 1).await
}

#[step(irreversible, not_idempotent, unknown = review, timeout = "1h")]
pub async fn post(cx: &StepCx<FakeRemote>) -> Result<(), RemoteError> {
    cx.env().act("post", cx.key(), 1).await.map(drop)
}

#[step(irreversible, not_idempotent, retry = SLOW, verifiable(check = find, settle = "20m", retry = SLOW))]
pub async fn book(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("book", cx.key(), 1).await
}

pub async fn find(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().note("find");
    cx.env().look("book", cx.key()).await
}

#[step(no_undo, idempotent(key), retry = SLOW, limit = TEXTS)]
pub async fn text(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("text", cx.key(), 1).await
}

#[step(irreversible, idempotent(key), unknown = review, timeout = "2s")]
pub async fn remit(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("remit", cx.key(), 1).await
}

#[saga(version = 1, owner = "finance")]
pub async fn remittance(cx: &mut Saga) -> Result<(), Failed> {
    remit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn payout(cx: &mut Saga, iban: String, cents: u64) -> Result<(), Failed> {
    transfer(cx, &iban, cents).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn deposit(cx: &mut Saga, cents: u64) -> Result<(), Failed> {
    hold(cx, cents).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn two_deposits(cx: &mut Saga) -> Result<(), Failed> {
    all!(cx, cents in [1, 2] => {
        hold(cx, cents).await?;
        Ok(())
    })
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn rental(cx: &mut Saga) -> Result<(), Failed> {
    if child(cx, deposit(500)).await.is_ok() {
        book(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn greeting(cx: &mut Saga) -> Result<(), Failed> {
    text(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", allow(detached_pivot))]
pub async fn letter(cx: &mut Saga, greets: bool, detaches: bool) -> Result<(), Failed> {
    if greets && child(cx, greeting()).await.is_err() {
        return Ok(());
    }
    if detaches {
        start_detached(cx, deposit(1)).await;
    }
    post(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn exchange(cx: &mut Saga) -> Result<(), Failed> {
    hold(cx, 110).await?;
    transfer(cx, "DE02", 100).await?;
    Ok(())
}

/// Its review offers `retry`, `verify` and `compensate`.
#[step(compensable(undo = release), idempotent(key), verifiable(check = find, settle = "1s"), unknown = review, timeout = "2s")]
pub async fn pledge(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("pledge", cx.key(), 1).await
}

pub async fn release(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("release", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "finance")]
pub async fn guarantee(cx: &mut Saga) -> Result<(), Failed> {
    pledge(cx).await?;
    Ok(())
}
