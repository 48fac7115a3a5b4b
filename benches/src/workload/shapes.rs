//! The shapes of saga that applications commonly run. Each has three steps, like the plain saga, and adds one feature.

#![allow(unreachable_pub, reason = "the sagas are written as they would be in a library")]

use super::sagas::{Never, expect_completed, find, payload, publish, record, release, reserve, three_steps};
use crate::Result;
use saga_core::store::Store;
use saga_core::{
    Client, Done, Engine, EngineBuilder, Limit, PlainFailure, Saga, Settings, Signal, StepCx, StepError, child, saga,
    signal, step,
};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Shape {
    /// Three empty steps, started and awaited in the worker's process.
    Plain,
    /// The plain saga, started and awaited by a `Client` in another process.
    Client,
    /// Waits for a signal after its first step. The signal is sent as soon as the start returns.
    Signal,
    /// Runs its second step in a child saga.
    Child,
    /// Holds an exclusive key that no other run wants.
    Exclusive,
    /// Runs its second step under a limit that is never reached.
    Limit,
    /// Has a signal and a child, and each step takes [`STEP_TIME`].
    Realistic,
}

impl Shape {
    pub(crate) const ALL: [Shape; 7] =
        [Shape::Plain, Shape::Client, Shape::Signal, Shape::Child, Shape::Exclusive, Shape::Limit, Shape::Realistic];

    /// Returns the numbers of concurrent sagas at which this shape is measured.
    pub(crate) fn concurrencies(self) -> &'static [usize] {
        if self == Shape::Realistic { &[2_000] } else { &[1, 64] }
    }

    /// Starts a worker with the sagas of this shape. Its settings are the defaults, except that it has room for
    /// `at_once` runs and their children.
    pub(super) async fn engine(self, store: Arc<dyn Store>, at_once: usize) -> Result<Engine> {
        let mut settings = Settings::default();
        let runs_per_saga = if matches!(self, Shape::Child | Shape::Realistic) { 2 } else { 1 };
        settings.concurrency = super::sagas::slots_for(at_once * runs_per_saga);
        Ok(self.register(Engine::builder(store, ()).settings(settings)).start().await?)
    }

    /// Adds the sagas of this shape to a worker.
    pub(crate) fn register(self, builder: EngineBuilder<()>) -> EngineBuilder<()> {
        match self {
            Shape::Plain | Shape::Client => builder.saga::<three_steps>(),
            Shape::Signal => builder.saga::<with_signal>(),
            Shape::Child => builder.saga::<with_child>().saga::<one_step>(),
            Shape::Exclusive => builder.saga::<with_key>(),
            Shape::Limit => builder.saga::<with_limit>(),
            Shape::Realistic => builder.saga::<realistic>().saga::<one_slow_step>(),
        }
    }

    /// Starts one saga on the worker itself, and checks its outcome.
    pub(crate) async fn run(self, engine: Arc<Engine>) -> Result<()> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        match self {
            Shape::Plain => expect_completed(engine.start(three_steps(payload())).await?.outcome().await?, ()),
            Shape::Client => Err("the client shape must run in its own process".into()),
            Shape::Signal => {
                let run = engine.start(with_signal(payload())).await?;
                run.send(Approval(number)).await?;
                expect_completed(run.outcome().await?, number)
            }
            Shape::Child => {
                expect_completed(engine.start(with_child(number, payload())).await?.outcome().await?, number)
            }
            Shape::Exclusive => expect_completed(engine.start(with_key(number, payload())).await?.outcome().await?, ()),
            Shape::Limit => expect_completed(engine.start(with_limit(payload())).await?.outcome().await?, ()),
            Shape::Realistic => {
                let run = engine.start(realistic(payload())).await?;
                run.send(Approval(number)).await?;
                expect_completed(run.outcome().await?, number)
            }
        }
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// Starts one plain saga for any worker to execute, and checks its outcome.
pub(crate) async fn run_by_client(client: Client) -> Result<()> {
    expect_completed(client.start(three_steps(payload())).await?.outcome().await?, ())
}

/// The sagas return the number in this signal, which shows that each run received its own.
#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Approval(pub u64);

#[saga(version = 1, owner = "benches")]
pub async fn with_signal(cx: &mut Saga, input: String) -> Result<u64, StepError<Never>> {
    let _ = input;
    let slot = reserve(cx).await?;
    let Approval(number) = signal::<Approval>(cx).forever().await;
    record(cx, slot).await?;
    publish(cx).await?;
    Ok(number)
}

#[saga(version = 1, owner = "benches")]
pub async fn one_step(cx: &mut Saga, number: u64) -> Result<u64, PlainFailure> {
    reserve(cx).await?;
    Ok(number)
}

#[saga(version = 1, owner = "benches")]
pub async fn with_child(cx: &mut Saga, number: u64, input: String) -> Result<u64, PlainFailure> {
    let _ = input;
    reserve(cx).await?;
    let number = child(cx, one_step(number)).await?;
    publish(cx).await?;
    Ok(number)
}

#[saga(version = 1, owner = "benches", exclusive(account))]
pub async fn with_key(cx: &mut Saga, account: u64, input: String) -> Result<(), StepError<Never>> {
    let _ = (account, input);
    let slot = reserve(cx).await?;
    record(cx, slot).await?;
    publish(cx).await?;
    Ok(())
}

const PROVIDER: Limit = Limit::named("provider").max_concurrent(1_000).rate(100_000, Duration::from_secs(1));

#[step(verifiable(check = find), no_undo, idempotent(key), limit = PROVIDER)]
pub async fn record_limited(cx: &StepCx, _slot: Done<reserve>) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    Ok(payload())
}

#[saga(version = 1, owner = "benches")]
pub async fn with_limit(cx: &mut Saga, input: String) -> Result<(), StepError<Never>> {
    let _ = input;
    let slot = reserve(cx).await?;
    record_limited(cx, slot).await?;
    publish(cx).await?;
    Ok(())
}

/// The duration of a realistic step, which stands for a call to another service.
const STEP_TIME: Duration = Duration::from_millis(20);

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve_slowly(cx: &StepCx) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    tokio::time::sleep(STEP_TIME).await;
    Ok(payload())
}

#[step(irreversible, idempotent(key), retriable)]
pub async fn publish_slowly(cx: &StepCx) -> Result<String, Never> {
    std::hint::black_box(cx.key());
    tokio::time::sleep(STEP_TIME).await;
    Ok(payload())
}

#[saga(version = 1, owner = "benches")]
pub async fn one_slow_step(cx: &mut Saga, number: u64) -> Result<u64, PlainFailure> {
    reserve_slowly(cx).await?;
    Ok(number)
}

#[saga(version = 1, owner = "benches")]
pub async fn realistic(cx: &mut Saga, input: String) -> Result<u64, PlainFailure> {
    let _ = input;
    reserve_slowly(cx).await?;
    let Approval(number) = signal::<Approval>(cx).forever().await;
    let number = child(cx, one_slow_step(number)).await?;
    publish_slowly(cx).await?;
    Ok(number)
}
