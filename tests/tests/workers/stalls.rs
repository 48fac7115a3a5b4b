//! Stalled workers and stores. A worker that stalls for longer than its lease has lost its runs, and must not act on
//! them when it resumes.

use saga_core::store::{MemoryStore, Store, StoreFuture};
use saga_core::{Client, Engine, Failure, RunOutcome, Saga, Settings, StepCx, StepError, saga, step};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum Never {
    #[failure(refused)]
    #[error("never")]
    Never,
}

/// A worker's name, and shared logs of the workers that started the step and that performed its effect.
#[derive(Clone)]
struct Probe {
    name: &'static str,
    started: Arc<Mutex<Vec<&'static str>>>,
    acted: Arc<Mutex<Vec<&'static str>>>,
}

#[step(irreversible, idempotent)]
async fn act(cx: &StepCx<Probe>) -> Result<(), Never> {
    let probe = cx.env();
    probe.started.lock().unwrap().push(probe.name);
    tokio::time::sleep(Duration::from_millis(100)).await;
    probe.acted.lock().unwrap().push(probe.name);
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn acting(cx: &mut Saga) -> Result<(), StepError<Never>> {
    act(cx).await?;
    Ok(())
}

async fn engine(store: &Arc<impl Store>, probe: Probe) -> Engine<Probe> {
    let mut settings = Settings::default();
    settings.lease = Duration::from_millis(400);
    settings.renew = Duration::from_millis(100);
    settings.poll = Duration::from_millis(20);
    Engine::builder(store.clone(), probe).settings(settings).saga::<acting>().start().await.unwrap()
}

/// The first worker's runtime is blocked while its step sleeps. When it resumes, both the sleep and the lease have
/// expired.
#[tokio::test]
async fn an_attempt_does_not_continue_after_its_lease_expires() {
    let store = Arc::new(MemoryStore::new());
    let probe = |name| Probe { name, started: Arc::default(), acted: Arc::default() };
    let first = probe("first");
    let second = Probe { name: "second", ..first.clone() };
    let (stalling, observed) = (store.clone(), first.clone());
    let stalls = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let engine = engine(&stalling, first.clone()).await;
            let run = engine.start(acting()).await.unwrap().id();
            wait_until!(!first.started.lock().unwrap().is_empty());
            std::thread::sleep(Duration::from_millis(1_500));
            // Give the stale attempt time to act, which it must not do.
            tokio::time::sleep(Duration::from_millis(300)).await;
            run
        })
    });
    wait_until!(!observed.started.lock().unwrap().is_empty());
    let engine = engine(&store, second).await;
    let run = tokio::task::spawn_blocking(|| stalls.join().unwrap()).await.unwrap();
    assert_eq!(engine.run::<acting>(run).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(()));
    assert_eq!(*observed.started.lock().unwrap(), ["first", "second"]);
    assert_eq!(*observed.acted.lock().unwrap(), ["second"], "the first worker lost the run and must not act");
}

/// An interceptor under which the first renewal and the first claim hang forever.
#[derive(Default)]
struct HangsOnce {
    renewals: Mutex<u32>,
    claims: Mutex<u32>,
}

impl Interceptor for HangsOnce {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let count = match name {
            "renew" => &self.renewals,
            "claim" => &self.claims,
            _ => return Box::pin(std::future::ready(Ok(()))),
        };
        let mut count = count.lock().unwrap();
        *count += 1;
        if *count == 1 { Box::pin(std::future::pending()) } else { Box::pin(std::future::ready(Ok(()))) }
    }
}

#[tokio::test]
async fn a_store_request_that_hangs_for_a_lease_is_retried() {
    let hanging = Arc::new(HangsOnce::default());
    let store = Arc::new(InterceptedStore::new(Arc::new(MemoryStore::new()), hanging.clone()));
    let probe = Probe { name: "only", started: Arc::default(), acted: Arc::default() };
    let _engine = engine(&store, probe).await;
    // A plain client starts the run, so the worker has to claim it.
    let run = Client::new(store).start(acting()).await.unwrap();
    let ended = tokio::time::timeout(Duration::from_secs(20), run.outcome()).await;
    assert_eq!(ended.expect("the run was never claimed").unwrap(), RunOutcome::Completed(()));
    wait_until!(*hanging.renewals.lock().unwrap() >= 3, seconds = 20);
}
