//! The same saga as its author writes it: one step that can be undone, one that can be looked up, and the pivot. Each leaves 64 bytes.

#![allow(unreachable_pub, reason = "it is written as its author would write it in a library")]

use crate::Outcome;
use crate::closed_loop::{self, Measured};
use saga_core::store::Store;
use saga_core::{
    Done, Engine, Failure, Found, RunOutcome, RunsOn, Saga, Settings, Signal, Start, StepCx, StepError, saga, signal,
    sleep, step,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

/// What a step leaves: a text of 62 letters and its quotes.
pub(crate) fn payload() -> String {
    "x".repeat(62)
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("never")]
#[failure(refused)]
pub struct Never;

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    Ok(payload())
}
pub async fn release(_cx: &StepCx, _made: Option<&String>) -> Result<(), Never> {
    Ok(())
}

#[step(verifiable(check = find), may_stay, idempotent(key))]
pub async fn record(cx: &StepCx, _slot: Done<reserve>) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    Ok(payload())
}
pub async fn find(_cx: &StepCx, _slot: Done<reserve>) -> Result<Found<String>, Never> {
    Ok(Found::NotApplied)
}

#[step(irreversible, idempotent(key), retriable)]
pub async fn publish(cx: &StepCx) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    Ok(payload())
}

#[saga(version = 1, owner = "benches")]
pub async fn three_steps(cx: &mut Saga, input: String) -> Result<(), StepError<Never>> {
    let _ = input;
    let slot = reserve(cx).await?;
    record(cx, slot).await?;
    publish(cx).await?;
    Ok(())
}

/// So many steps, one after the other.
#[saga(version = 1, owner = "benches")]
pub async fn many_steps(cx: &mut Saga, count: u32) -> Result<(), StepError<Never>> {
    for _ in 0..count {
        reserve(cx).await?;
    }
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Call;

#[saga(version = 1, owner = "benches")]
pub async fn waits(cx: &mut Saga) -> Result<(), StepError<Never>> {
    signal::<Call>(cx).forever().await;
    Ok(())
}

/// How long one of the many sleeps.
pub(crate) const NAP: Duration = Duration::from_secs(5);

/// How many have woken up.
static AWAKE: AtomicU32 = AtomicU32::new(0);

pub(crate) fn awake() -> u32 {
    AWAKE.load(Ordering::Relaxed)
}

#[step(irreversible, idempotent(key), retriable)]
pub async fn wake(cx: &StepCx) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    AWAKE.fetch_add(1, Ordering::Relaxed);
    Ok(payload())
}

#[saga(version = 1, owner = "benches")]
pub async fn sleeps(cx: &mut Saga) -> Result<(), StepError<Never>> {
    sleep(cx, NAP).await;
    wake(cx).await?;
    Ok(())
}

/// Whether `gate` answers.
static SHUT: AtomicBool = AtomicBool::new(false);
/// How many wait before it, or have passed it.
static BEFORE: AtomicU32 = AtomicU32::new(0);
static PASSED: AtomicU32 = AtomicU32::new(0);

#[step(compensable(undo = release), idempotent(key), timeout = "1h")]
pub async fn gate(cx: &StepCx) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    if SHUT.load(Ordering::Relaxed) {
        BEFORE.fetch_add(1, Ordering::Relaxed);
        std::future::pending::<()>().await;
    }
    PASSED.fetch_add(1, Ordering::Relaxed);
    Ok(payload())
}

#[saga(version = 1, owner = "benches")]
pub async fn through_the_gate(cx: &mut Saga) -> Result<(), StepError<Never>> {
    gate(cx).await?;
    Ok(())
}

/// For workers that are killed.
pub(crate) const SHORT_LEASE: Duration = Duration::from_secs(3);

/// A worker on this store.
pub(crate) async fn engine(store: Arc<dyn Store>, at_once: usize) -> Outcome<Arc<Engine>> {
    engine_with(store, at_once, Settings::default()).await
}

pub(crate) async fn engine_with_short_leases(store: Arc<dyn Store>, at_once: usize) -> Outcome<Arc<Engine>> {
    let mut settings = Settings::default();
    (settings.lease, settings.renew) = (SHORT_LEASE, SHORT_LEASE / 4);
    engine_with(store, at_once, settings).await
}

async fn engine_with(store: Arc<dyn Store>, at_once: usize, mut settings: Settings) -> Outcome<Arc<Engine>> {
    settings.concurrency = at_once.max(128);
    let engine = Engine::builder(store, ()).saga::<three_steps>().saga::<many_steps>().saga::<waits>().saga::<sleeps>();
    Ok(Arc::new(engine.saga::<through_the_gate>().settings(settings).start().await?))
}

/// So many at a time on this store, as fast as they go.
pub(crate) async fn measure(store: Arc<dyn Store>, at_once: usize, length: Duration) -> Outcome<Measured> {
    let engine = engine(store, at_once).await?;
    closed_loop::measure(at_once, length, move |_| saga(engine.clone())).await
}

/// Starts one and waits for its end.
pub(crate) async fn saga(engine: Arc<Engine>) -> Outcome<()> {
    completed(engine.start(three_steps(payload())).await?.outcome().await?)
}

/// The same for a tenant.
pub(crate) async fn saga_of(engine: Arc<Engine>, tenant: &str) -> Outcome<()> {
    completed(engine.start(three_steps(payload())).tenant(tenant).await?.outcome().await?)
}

/// The same with so many steps.
pub(crate) async fn steps(engine: Arc<Engine>, count: u32) -> Outcome<()> {
    completed(engine.start(many_steps(count)).await?.outcome().await?)
}

fn completed(outcome: RunOutcome<(), StepError<Never>>) -> Outcome<()> {
    match outcome {
        RunOutcome::Completed(()) => Ok(()),
        other => Err(format!("a saga ended as {other:?}").into()),
    }
}

/// How many have passed the gate in this process.
pub(crate) fn passed() -> u32 {
    PASSED.load(Ordering::Relaxed)
}

/// Has those that come wait before the gate.
pub(crate) fn shut_the_gate() {
    SHUT.store(true, Ordering::Relaxed);
}

/// Starts so many that wait for a signal.
pub(crate) async fn waiting(engine: &Arc<Engine>, runs: u32) -> Outcome<()> {
    in_hundreds(engine, runs, waits).await
}

/// Starts so many, and waits until all are before the gate.
pub(crate) async fn held(engine: &Arc<Engine>, runs: u32) -> Outcome<()> {
    in_hundreds(engine, runs, through_the_gate).await?;
    while BEFORE.load(Ordering::Relaxed) < runs {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

/// Not all at once: what a start takes for a moment would be counted as if it stayed.
async fn in_hundreds<S: RunsOn<()>>(engine: &Arc<Engine>, runs: u32, saga: fn() -> Start<S>) -> Outcome<()> {
    for _ in 0..runs / 100 {
        let starts = (0..100).map(|_| {
            let engine = engine.clone();
            tokio::spawn(async move { engine.start(saga()).await.map(drop) })
        });
        for start in starts.collect::<Vec<_>>() {
            start.await??;
        }
    }
    Ok(())
}
