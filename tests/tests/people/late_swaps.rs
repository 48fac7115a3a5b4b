//! A write of a register that takes effect after its worker has lost the run.

use super::{Failed, Go, Office, a_while, outcome, plain};
use crate::fixtures::{FakeRemote, RemoteError, reserve, settings};
use saga_core::store::{RegisterStore, Store, StoreFuture};
use saga_core::time::seconds;
use saga_core::{
    Client, Engine, EngineBuilder, Limit, PlainFailure, RunOutcome, Saga, StepCx, child, saga, signal, step,
};
use saga_faults::intercept::{InterceptedStore, Interceptor, cut_off};
use saga_faults::{wait_for, wait_until};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

/// The name of a register, its expected text, and its new text.
type Swap = (String, Option<String>, Option<String>);

/// Cuts a worker off at its first swap whose new text has these words.
struct LateSwap {
    words: &'static str,
    /// Whether that swap fails at once. Otherwise it waits until the worker is connected again.
    fails: bool,
    swap: Mutex<Option<Swap>>,
    is_cut_off: AtomicBool,
    takes_runs: AtomicBool,
}

impl LateSwap {
    fn worker(office: &Office, words: &'static str, fails: bool) -> (Arc<LateSwap>, EngineBuilder<FakeRemote>) {
        let (swap, is_cut_off, takes_runs) = (Mutex::default(), AtomicBool::new(false), AtomicBool::new(true));
        let late = Arc::new(LateSwap { words, fails, swap, is_cut_off, takes_runs });
        let store = Arc::new(InterceptedStore::new(office.store.clone(), late.clone()));
        (late, Engine::builder(store, office.remote.clone()).settings(settings()))
    }

    async fn held(&self) -> Swap {
        wait_for!(self.swap.lock().unwrap().clone())
    }
}

impl Interceptor for LateSwap {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let is_refused = self.is_cut_off.load(Ordering::SeqCst) && matches!(name, "renew" | "commit")
            || name == "claim" && !self.takes_runs.load(Ordering::SeqCst);
        Box::pin(std::future::ready(if is_refused { cut_off() } else { Ok(()) }))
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
            let is_late = value.as_ref().is_some_and(|value| value.contains(self.words))
                && self.takes_runs.swap(false, Ordering::SeqCst);
            if is_late {
                *self.swap.lock().unwrap() = Some((name.clone(), expected.clone(), value.clone()));
                self.is_cut_off.store(true, Ordering::SeqCst);
            }
            if self.fails && self.is_cut_off.load(Ordering::SeqCst) {
                return cut_off();
            }
            wait_until!(!self.is_cut_off.load(Ordering::SeqCst), seconds = 600);
            registers.swap_register(&name, expected, value).await
        })
    }
}

#[saga(version = 1, owner = "shop", alone(account))]
pub async fn booking(cx: &mut Saga, account: u32) -> Result<u32, Failed> {
    reserve(cx, "a seat").await?;
    Ok(account)
}

#[saga(version = 1, owner = "shop")]
pub async fn two_bookings(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, booking(7)).await.map_err(plain)?;
    let Go = signal::<Go>(cx).forever().await;
    child(cx, booking(7)).await.map_err(plain)?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_lost_a_child_does_not_take_its_key_again() {
    let office = Office::new();
    let (late, first) = LateSwap::worker(&office, "active", false);
    let _first = first.saga::<two_bookings>().saga::<booking>().start().await.unwrap();
    let run = Client::new(office.store.clone()).start(two_bookings()).await.unwrap();
    late.held().await;
    let _second = office.worker().saga::<two_bookings>().saga::<booking>().start().await.unwrap();
    wait_until!(office.remote.count("reserve") == 1);
    a_while().await;

    late.is_cut_off.store(false, Ordering::SeqCst);
    a_while().await;
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

const ONE: Limit = Limit::named("one").at_once(1);

#[step(read_only, idempotent, limit = ONE)]
pub async fn inquire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("inquire", cx.key(), 0).await
}

#[saga(version = 1, owner = "shop")]
pub async fn inquiry(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*inquire(cx).await?)
}

#[tokio::test(start_paused = true)]
async fn a_permit_whose_write_arrives_late_is_given_back() {
    let office = Office::new();
    let (late, first) = LateSwap::worker(&office, "under_way", true);
    let _first = first.saga::<inquiry>().start().await.unwrap();
    let run = Client::new(office.store.clone()).start(inquiry()).await.unwrap();
    let (name, expected, value) = late.held().await;
    tokio::time::sleep(seconds(5)).await;
    late.is_cut_off.store(false, Ordering::SeqCst);
    a_while().await;

    let registers = office.store.registers().unwrap();
    assert!(registers.swap_register(&name, expected, value).await.unwrap());
    wait_until!(registers.registers_from(&name, 1).await.unwrap().is_empty());
    let _second = office.worker().saga::<inquiry>().start().await.unwrap();
    assert!(matches!(outcome!(run), RunOutcome::Completed(_)));
}
