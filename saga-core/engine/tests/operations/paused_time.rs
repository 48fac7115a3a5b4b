//! In paused time, the cost of a wait does not depend on its length. The tests count the runtime's wake-ups.

use saga_core::store::{MemoryStore, Page, Store, VirtualClock};
use saga_core::time::{days, minutes, seconds};
use saga_core::{
    Client, Engine, PlainFailure, RunOutcome, Saga, Signal, StepCx, StepError, child, saga, signal, sleep, step,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

#[derive(Serialize, Deserialize, Signal)]
pub struct Paid;

#[step(read_only, idempotent)]
pub async fn ask_carrier(cx: &StepCx, length: u32) -> Result<(), Busy> {
    if cx.attempt() <= length { Err(Busy) } else { Ok(()) }
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
#[error("try again tomorrow")]
pub struct Busy;

impl saga_core::Failure for Busy {
    fn class(&self) -> saga_core::contract::Class {
        saga_core::contract::Class::Transient
    }

    fn retry_after(&self) -> Option<Duration> {
        Some(days(1))
    }
}

#[saga(version = 1, owner = "support")]
pub async fn sleeper(cx: &mut Saga, length: u32) -> Result<(), PlainFailure> {
    sleep(cx, days(length)).await;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn listener(cx: &mut Saga, length: u32) -> Result<bool, PlainFailure> {
    Ok(signal::<Paid>(cx).within(days(length)).await.is_some())
}

#[saga(version = 1, owner = "support")]
pub async fn parent(cx: &mut Saga, length: u32) -> Result<(), StepError<PlainFailure>> {
    child(cx, sleeper(length)).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn retrier(cx: &mut Saga, length: u32) -> Result<(), StepError<Busy>> {
    ask_carrier(cx, length).await?;
    Ok(())
}

pub async fn start(store: &MemoryStore) -> Engine {
    let builder = Engine::builder(Arc::new(store.clone()), ()).saga::<sleeper>().saga::<listener>();
    builder.saga::<parent>().saga::<retrier>().start().await.unwrap()
}

/// A worker that polled every 10 seconds would wake up 43,200 times in five days.
const MAX_WAKEUPS: u64 = 2_000;

fn stores() -> [MemoryStore; 2] {
    [MemoryStore::with_clock(VirtualClock::start()), MemoryStore::new()]
}

/// Asserts that `wait` takes `length` in paused time, and that the runtime wakes up at most [`MAX_WAKEUPS`] times.
async fn assert_cheap<T>(name: &str, length: Duration, wait: impl Future<Output = T>) -> T {
    let wakeups = || tokio::runtime::Handle::current().metrics().worker_park_count(0);
    let (before, started) = (wakeups(), Instant::now());
    let output = wait.await;
    let count = wakeups() - before;
    assert!(count <= MAX_WAKEUPS, "{name}: {count} wake-ups");
    assert!((length..length + minutes(1)).contains(&started.elapsed()), "{name}: {:?}", started.elapsed());
    output
}

#[tokio::test(start_paused = true)]
async fn long_waits_need_few_wakeups() {
    for length in [5, 30, 365] {
        for store in stores() {
            let engine = start(&store).await;
            let sleep = async { engine.start(sleeper(length)).await.unwrap().outcome().await.unwrap() };
            assert_eq!(assert_cheap("sleep", days(length), sleep).await, RunOutcome::Completed(()));
            let signal = async { engine.start(listener(length)).await.unwrap().outcome().await.unwrap() };
            assert_eq!(assert_cheap("signal", days(length), signal).await, RunOutcome::Completed(false));
            let child = async { engine.start(parent(length)).await.unwrap().outcome_or_review().await.unwrap() };
            let _ = assert_cheap("child", days(length), child).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn long_backoffs_need_few_wakeups() {
    for store in stores() {
        let engine = start(&store).await;
        let retries = async { engine.start(retrier(5)).await.unwrap().outcome().await.unwrap() };
        assert_eq!(assert_cheap("backoff", days(5), retries).await, RunOutcome::Completed(()));
    }
}

#[tokio::test(start_paused = true)]
async fn idle_workers_stay_live_and_wake_for_a_separate_client() {
    let store = MemoryStore::new();
    let engines = [start(&store).await, start(&store).await];
    let run = Client::new(Arc::new(store.clone())).start(listener(365)).await.unwrap();
    assert_cheap("two workers", days(30), tokio::time::sleep(days(30))).await;
    assert_eq!(store.workers().await.unwrap().len(), 2);
    assert!(engines[0].health().is_ready());
    run.send(Paid).await.unwrap();
    assert_eq!(assert_cheap("send", seconds(0), run.outcome()).await.unwrap(), RunOutcome::Completed(true));
}

#[tokio::test(start_paused = true)]
async fn an_idle_worker_takes_over_from_one_that_crashed() {
    let store = MemoryStore::new();
    let first = start(&store).await;
    let run = first.start(sleeper(5)).await.unwrap().id();
    let second = start(&store).await;
    tokio::time::sleep(days(1)).await;
    drop(first);
    let run = second.run::<sleeper>(run).await.unwrap();
    let _ = assert_cheap("takeover", days(4), run.outcome()).await.unwrap();
    assert_eq!(store.workers().await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn an_idle_worker_quarantines_a_run_that_nobody_can_execute() {
    let store = MemoryStore::new();
    let first = start(&store).await;
    first.start(sleeper(5)).await.unwrap();
    let _other = Engine::builder(Arc::new(store.clone()), ()).saga::<listener>().start().await.unwrap();
    tokio::time::sleep(days(1)).await;
    first.stop(seconds(1)).await;
    assert_cheap("orphan", days(30), tokio::time::sleep(days(30))).await;
    assert_eq!(store.quarantined(Page::first(9)).await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_new_store_uses_the_system_clock_unless_time_is_paused() {
    let store = MemoryStore::new();
    let before = store.now().await.unwrap();
    tokio::time::pause();
    tokio::time::advance(days(1)).await;
    assert!(store.now().await.unwrap() < before.plus(minutes(60)));
}

#[saga(version = 1, owner = "support")]
pub async fn napper(cx: &mut Saga, length: u32) -> Result<(), PlainFailure> {
    sleep(cx, seconds(length)).await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn short_sleeps_end_on_time() {
    for lengths in [[2, 3, 7], [7, 1, 25], [13, 2, 2]] {
        let engine = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<napper>().start().await.unwrap();
        for length in lengths {
            let started = Instant::now();
            let _ = engine.start(napper(length)).await.unwrap().outcome().await.unwrap();
            assert!(started.elapsed() < seconds(length + 1), "{length} of {lengths:?}: {:?}", started.elapsed());
        }
    }
}
