//! A saga for each kind of review. Each gives up at its first error, and names the undo of `x` as `undo x`.

use saga_core::time::hours;
use saga_core::{
    CheckResult, Engine, Saga, Settings, Signal, StepCx, StepError, UndoCx, join, saga, signal, sleep, step,
};
use saga_faults::{FakeRemote, RemoteError};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

type Failed = StepError<RemoteError>;

pub async fn start_worker(store: Arc<dyn saga_core::store::Store>, bank: &FakeRemote) -> Engine<FakeRemote> {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(200);
    let builder = Engine::builder(store, bank.clone()).settings(settings);
    let builder = builder.saga::<returned>().saga::<booked>().saga::<pledged>().saga::<side_by_side>();
    let builder = builder.saga::<screened>();
    builder.saga::<locked>().saga::<billed>().saga::<buggy>().saga::<wired>().start().await.unwrap()
}

#[step(compensable(undo = void), idempotent(key))]
pub async fn hold(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("hold", cx.key(), 1).await
}

pub async fn void(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("undo hold", cx.undo_key(), -1).await.map(drop)
}

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("ship", cx.key(), 1).await
}

#[step(irreversible, idempotent(key), retriable, amount(value = cents, currency = "EUR"))]
pub async fn refund(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("refund", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop")]
pub async fn returned(cx: &mut Saga) -> Result<(), Failed> {
    hold(cx).await?;
    ship(cx).await?;
    refund(cx, 250_000).await?;
    Ok(())
}

#[step(compensable(undo = unbook), idempotent(key), retriable)]
pub async fn book(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("book", cx.key(), 1).await
}

pub async fn unbook(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("undo book", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn booked(cx: &mut Saga) -> Result<(), Failed> {
    hold(cx).await?;
    book(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn side_by_side(cx: &mut Saga) -> Result<(), Failed> {
    join!(
        cx,
        {
            book(cx).await?;
            Ok(())
        },
        {
            sleep(cx, hours(1)).await;
            refund(cx, 1).await?;
            Ok(())
        },
    )
    .await?;
    Ok(())
}

#[step(compensable(undo = release), idempotent(key), verifiable(check = find, settle = "1s"), unknown = review, timeout = "2s")]
pub async fn pledge(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("pledge", cx.key(), 1).await
}

pub async fn find(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().note("check");
    cx.env().look("pledge", cx.key()).await
}

pub async fn release(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("undo pledge", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn pledged(cx: &mut Saga) -> Result<(), Failed> {
    hold(cx).await?;
    pledge(cx).await?;
    ship(cx).await?;
    Ok(())
}

#[step(compensable(undo = unlock), idempotent(key), provisional)]
pub async fn lock(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("lock", cx.key(), 1).await
}

pub async fn unlock(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("undo lock", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn locked(cx: &mut Saga, unlocks: bool) -> Result<(), Failed> {
    let locked = lock(cx).await.ok();
    if let Some(locked) = locked.filter(|_| unlocks) {
        saga_core::undo(cx, locked).await?;
    }
    Ok(())
}

#[step(
    irreversible,
    idempotent(key),
    once(payment = invoice),
    redact(iban),
    amount(value = 4_200_u64, currency = "EUR"),
    link = "https://bank.example/payments/{key}"
)]
pub async fn settle(cx: &StepCx<FakeRemote>, invoice: u32, iban: &str) -> Result<u64, RemoteError> {
    let _ = (invoice, iban);
    cx.env().act("settle", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop")]
pub async fn billed(cx: &mut Saga, invoice: u32, iban: String) -> Result<(), Failed> {
    hold(cx).await?;
    settle(cx, invoice, &iban).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn buggy(cx: &mut Saga, cents: u64) -> Result<(), Failed> {
    hold(cx).await?;
    assert_ne!(cents, 0, "a bug in the body");
    Ok(())
}

#[step(irreversible, not_idempotent, unknown = review, timeout = "2s")]
pub async fn wire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("wire", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop")]
pub async fn wired(cx: &mut Saga) -> Result<(), Failed> {
    wire(cx).await?;
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Screening {
    pub verdict: String,
}

/// After a restore, a person has to say whether the screening had the same verdict the first time.
#[saga(version = 1, owner = "shop")]
pub async fn screened(cx: &mut Saga) -> Result<(), Failed> {
    pledge(cx).await?;
    let screening = signal::<Screening>(cx).forever().await;
    if screening.verdict == "harmless" {
        ship(cx).await?;
    } else {
        wire(cx).await?;
    }
    Ok(())
}
