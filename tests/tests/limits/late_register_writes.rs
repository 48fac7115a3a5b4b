//! Register writes, for a permit or an exclusive key, that take effect after their worker has lost the run.

use crate::fixtures::{FakeRemote, RemoteError, reserve, settings};
use crate::harness::{Failed, Go, Harness, let_workers_run, outcome, to_refusal};
use saga_core::store::{RegisterStore, Store, StoreFuture};
use saga_core::time::seconds;
use saga_core::{
    Client, Engine, EngineBuilder, Limit, PlainFailure, RunOutcome, Saga, StepCx, child, saga, signal, step,
};
use saga_faults::intercept::{InterceptedStore, Interceptor, unavailable};
use saga_faults::{wait_for, wait_until};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

/// A compare-and-swap: the register's name, its expected value and its new value.
type Swap = (String, Option<String>, Option<String>);

/// Disconnects a worker at its first swap whose new value contains `trigger`.
struct LateSwap {
    trigger: &'static str,
    /// Whether that swap fails immediately. Otherwise it blocks until the worker reconnects.
    fails: bool,
    swap: Mutex<Option<Swap>>,
    is_disconnected: AtomicBool,
    can_claim: AtomicBool,
}

impl LateSwap {
    fn worker(harness: &Harness, trigger: &'static str, fails: bool) -> (Arc<LateSwap>, EngineBuilder<FakeRemote>) {
        let (swap, is_disconnected, can_claim) = (Mutex::default(), AtomicBool::new(false), AtomicBool::new(true));
        let late = Arc::new(LateSwap { trigger, fails, swap, is_disconnected, can_claim });
        let store = Arc::new(InterceptedStore::new(harness.store.clone(), late.clone()));
        (late, Engine::builder(store, harness.remote.clone()).settings(settings()))
    }

    async fn wait_for_swap(&self) -> Swap {
        wait_for!(self.swap.lock().unwrap().clone())
    }
}

impl Interceptor for LateSwap {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let is_refused = self.is_disconnected.load(Ordering::SeqCst) && matches!(name, "renew" | "commit")
            || name == "claim" && !self.can_claim.load(Ordering::SeqCst);
        Box::pin(std::future::ready(if is_refused { unavailable() } else { Ok(()) }))
    }

    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        let name = name.to_owned();
        Box::pin(async move {
            let is_late = value.as_ref().is_some_and(|value| value.contains(self.trigger))
                && self.can_claim.swap(false, Ordering::SeqCst);
            if is_late {
                *self.swap.lock().unwrap() = Some((name.clone(), expected.clone(), value.clone()));
                self.is_disconnected.store(true, Ordering::SeqCst);
            }
            if self.fails && self.is_disconnected.load(Ordering::SeqCst) {
                return unavailable();
            }
            wait_until!(!self.is_disconnected.load(Ordering::SeqCst), seconds = 600);
            registers.swap_register(&name, expected, value).await
        })
    }
}

#[saga(version = 1, owner = "shop", exclusive(account))]
pub async fn booking(cx: &mut Saga, account: u32) -> Result<u32, Failed> {
    reserve(cx, "a seat").await?;
    Ok(account)
}

#[saga(version = 1, owner = "shop")]
pub async fn two_bookings(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, booking(7)).await.map_err(to_refusal)?;
    let Go = signal::<Go>(cx).forever().await;
    child(cx, booking(7)).await.map_err(to_refusal)?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_lost_a_child_does_not_take_its_key_again() {
    let harness = Harness::new();
    let (late, first) = LateSwap::worker(&harness, "active", false);
    let _first = first.saga::<two_bookings>().saga::<booking>().start().await.unwrap();
    let run = Client::new(harness.store.clone()).start(two_bookings()).await.unwrap();
    late.wait_for_swap().await;
    let _second = harness.worker().saga::<two_bookings>().saga::<booking>().start().await.unwrap();
    wait_until!(harness.remote.count("reserve") == 1);
    let_workers_run().await;

    late.is_disconnected.store(false, Ordering::SeqCst);
    let_workers_run().await;
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

const ONE: Limit = Limit::named("one").max_concurrent(1);

#[step(read_only, idempotent, limit = ONE)]
pub async fn inquire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("inquire", cx.key(), 0).await
}

#[saga(version = 1, owner = "shop")]
pub async fn inquiry(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*inquire(cx).await?)
}

#[tokio::test(start_paused = true)]
async fn a_permit_whose_write_arrives_late_is_released() {
    let harness = Harness::new();
    let (late, first) = LateSwap::worker(&harness, "under_way", true);
    let _first = first.saga::<inquiry>().start().await.unwrap();
    let run = Client::new(harness.store.clone()).start(inquiry()).await.unwrap();
    let (name, expected, value) = late.wait_for_swap().await;
    tokio::time::sleep(seconds(5)).await;
    late.is_disconnected.store(false, Ordering::SeqCst);
    let_workers_run().await;

    let registers = harness.store.registers().unwrap();
    assert!(registers.swap_register(&name, expected, value).await.unwrap());
    wait_until!(registers.registers_from(&name, 1).await.unwrap().is_empty());
    let _second = harness.worker().saga::<inquiry>().start().await.unwrap();
    assert!(matches!(outcome!(run), RunOutcome::Completed(_)));
}
