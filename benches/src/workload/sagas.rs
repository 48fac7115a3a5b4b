//! The plain saga, and the sagas of `bench scale`. The plain one has a compensable step, a verifiable step and a pivot,
//! each with 64 bytes of output.

#![allow(unreachable_pub, reason = "the sagas are written as they would be in a library")]

use crate::Result;
use crate::harness::closed_loop::{self, Measurement};
use saga_core::store::Store;
use saga_core::{
    CheckResult, Done, Engine, Failure, RunOutcome, RunsOn, Saga, Settings, Signal, Start, StepCx, StepError, saga,
    signal, sleep, step,
};
use serde::{Deserialize, Serialize};
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

/// Returns a step's output: 62 characters, which are 64 bytes as JSON.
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

#[step(verifiable(check = find), no_undo, idempotent(key))]
pub async fn record(cx: &StepCx, _slot: Done<reserve>) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    Ok(payload())
}
pub async fn find(_cx: &StepCx, _slot: Done<reserve>) -> Result<CheckResult<String>, Never> {
    Ok(CheckResult::NotApplied)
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

/// Runs `count` steps in sequence.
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

/// The sleep time of [`sleeps`](enum@sleeps).
pub(crate) const SLEEP_TIME: Duration = Duration::from_secs(5);

/// The number of sleeping runs that have woken up.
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
    sleep(cx, SLEEP_TIME).await;
    wake(cx).await?;
    Ok(())
}

/// If set, `gate` blocks forever.
static GATE_CLOSED: AtomicBool = AtomicBool::new(false);
/// The numbers of runs that are blocked at the gate, and that have passed it.
static BLOCKED: AtomicU32 = AtomicU32::new(0);
static PASSED: AtomicU32 = AtomicU32::new(0);

#[step(compensable(undo = release), idempotent(key), timeout = "1h")]
pub async fn gate(cx: &StepCx) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    if GATE_CLOSED.load(Ordering::Relaxed) {
        BLOCKED.fetch_add(1, Ordering::Relaxed);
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

/// The lease duration of workers that will be killed.
pub(crate) const SHORT_LEASE: Duration = Duration::from_secs(3);

/// Starts an engine with all sagas of this module.
pub(crate) async fn engine(store: Arc<dyn Store>, at_once: usize) -> Result<Arc<Engine>> {
    engine_with(store, at_once, Settings::default()).await
}

pub(crate) async fn engine_with_short_leases(store: Arc<dyn Store>, at_once: usize) -> Result<Arc<Engine>> {
    let mut settings = Settings::default();
    (settings.lease, settings.renew) = (SHORT_LEASE, SHORT_LEASE / 4);
    engine_with(store, at_once, settings).await
}

async fn engine_with(store: Arc<dyn Store>, at_once: usize, mut settings: Settings) -> Result<Arc<Engine>> {
    settings.concurrency = slots_for(at_once);
    let engine = Engine::builder(store, ()).saga::<three_steps>().saga::<many_steps>().saga::<waits>().saga::<sleeps>();
    Ok(Arc::new(engine.saga::<through_the_gate>().settings(settings).start().await?))
}

/// Returns the default number of slots, or more if one saga needs them for `runs` runs. A worker keeps one slot in
/// eight for other sagas.
pub(super) fn slots_for(runs: usize) -> usize {
    Settings::default().concurrency.max((runs * 8).div_ceil(7))
}

/// Measures the throughput of the three-step saga on a store.
pub(crate) async fn measure(store: Arc<dyn Store>, at_once: usize, length: Duration) -> Result<Measurement> {
    let engine = engine(store, at_once).await?;
    closed_loop::measure(at_once, length, move |_| saga(engine.clone())).await
}

/// Runs one three-step saga to completion.
pub(crate) async fn saga(engine: Arc<Engine>) -> Result<()> {
    expect_completed(engine.start(three_steps(payload())).await?.outcome().await?, ())
}

/// Runs one three-step saga of a tenant to completion.
pub(crate) async fn saga_for_tenant(engine: Arc<Engine>, tenant: &str) -> Result<()> {
    expect_completed(engine.start(three_steps(payload())).tenant(tenant).await?.outcome().await?, ())
}

/// Runs one saga with `count` steps to completion.
pub(crate) async fn steps(engine: Arc<Engine>, count: u32) -> Result<()> {
    expect_completed(engine.start(many_steps(count)).await?.outcome().await?, ())
}

/// Fails unless a run has completed with the expected output.
pub(crate) fn expect_completed<T: PartialEq + Debug, E: Debug>(outcome: RunOutcome<T, E>, expected: T) -> Result<()> {
    match outcome {
        RunOutcome::Completed(output) if output == expected => Ok(()),
        other => Err(format!("expected a run to complete with {expected:?}, but it ended as {other:?}").into()),
    }
}

/// Returns the number of runs that have passed the gate in this process.
pub(crate) fn passed() -> u32 {
    PASSED.load(Ordering::Relaxed)
}

/// Makes all later runs block at the gate.
pub(crate) fn close_gate() {
    GATE_CLOSED.store(true, Ordering::Relaxed);
}

/// Starts runs that wait for a signal.
pub(crate) async fn start_waiting(engine: &Arc<Engine>, runs: u32) -> Result<()> {
    start_in_batches(engine, runs, waits).await
}

/// Starts runs, and waits until all are blocked at the gate.
pub(crate) async fn start_blocked(engine: &Arc<Engine>, runs: u32) -> Result<()> {
    start_in_batches(engine, runs, through_the_gate).await?;
    while BLOCKED.load(Ordering::Relaxed) < runs {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

/// Starts runs in batches of 100. Starting all at once would inflate the measured memory with temporary allocations.
async fn start_in_batches<S: RunsOn<()>>(engine: &Arc<Engine>, runs: u32, saga: fn() -> Start<S>) -> Result<()> {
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
