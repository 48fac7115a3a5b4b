//! The steps and sagas of the engine tests, and an engine that has them.

use saga_core::store::{MemoryStore, Store, VirtualClock};
use saga_core::time::{millis, seconds};
use saga_core::{Done, Engine, Found, Saga, Settings, Signal, StepCx, StepError, UndoCx, saga, signal, sleep, step};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

pub use saga_faults::{Act, FakeRemote, RemoteError};

#[step(compensable(undo = unreserve, retry(times = 2, base = "1ms")), idempotent(key), retry(times = 3, base = "1ms"), timeout = "200ms")]
pub async fn reserve(cx: &StepCx<FakeRemote>, what: &str) -> Result<u64, RemoteError> {
    let _ = what;
    cx.env().act("reserve", cx.key(), 1).await
}
pub async fn unreserve(cx: &UndoCx<FakeRemote>, _what: &str, _made: Option<&u64>) -> Result<(), RemoteError> {
    assert!(cx.undo_key().ends_with(":undo"));
    cx.env().act("unreserve", cx.undo_key(), -1).await.map(drop)
}

#[step(irreversible, verifiable(check = find_published, settle = "1ms"), not_idempotent, retry(times = 2, base = "1ms"), timeout = "200ms")]
pub async fn publish(cx: &StepCx<FakeRemote>, slot: Done<reserve>) -> Result<u64, RemoteError> {
    assert_eq!(*slot, 7);
    cx.env().act("publish", cx.key(), 1).await
}
pub async fn find_published(cx: &StepCx<FakeRemote>, _slot: Done<reserve>) -> Result<Found<u64>, RemoteError> {
    Ok(if cx.env().effects().contains(&"publish".to_owned()) { Found::Applied(7) } else { Found::NotApplied })
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub enum Decision {
    Approve,
    Reject,
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("rejected")]
    Rejected,
    #[error("too late")]
    Expired,
    #[error(transparent)]
    Remote(#[from] StepError<RemoteError>),
}

#[saga(version = 1, owner = "editors", deadline = "1h")]
pub async fn approval(cx: &mut Saga, what: String) -> Result<u64, Refusal> {
    let slot = reserve(cx, &what).await?;
    match signal::<Decision>(cx).within(seconds(2)).await {
        Some(Decision::Approve) => {}
        Some(Decision::Reject) => return Err(Refusal::Rejected),
        None => return Err(Refusal::Expired),
    }
    sleep(cx, millis(5)).await;
    Ok(publish(cx, slot).await?.into_inner())
}

/// A run that only waits.
#[saga(version = 1, owner = "editors")]
pub async fn patient(cx: &mut Saga, number: u32) -> Result<u32, StepError<RemoteError>> {
    sleep(cx, saga_core::time::days(1)).await;
    Ok(number)
}

pub fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    settings.lease = Duration::from_millis(600);
    settings.renew = Duration::from_millis(100);
    settings
}

/// A store that follows tokio's clock. With `start_paused`, time passes only while all tasks wait, so a busy machine changes no result.
pub fn virtual_store() -> Arc<MemoryStore> {
    Arc::new(MemoryStore::with_clock(VirtualClock::start()))
}

pub async fn engine(remote: &FakeRemote) -> Engine<FakeRemote> {
    engine_on(virtual_store(), remote).await
}

pub async fn engine_on(store: Arc<dyn Store>, remote: &FakeRemote) -> Engine<FakeRemote> {
    Engine::builder(store, remote.clone())
        .saga::<patient>()
        .saga::<approval>()
        .settings(settings())
        .start()
        .await
        .unwrap()
}
