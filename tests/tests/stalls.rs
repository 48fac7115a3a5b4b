//! A process that stood still for longer than its lease, and goes on: it has lost its runs, and acts for none of them. And a store that stands still.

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

/// Who began, and who acted.
#[derive(Clone)]
struct Desk {
    name: &'static str,
    began: Arc<Mutex<Vec<&'static str>>>,
    acted: Arc<Mutex<Vec<&'static str>>>,
}

#[step(irreversible, idempotent)]
async fn act(cx: &StepCx<Desk>) -> Result<(), Never> {
    let desk = cx.env();
    desk.began.lock().unwrap().push(desk.name);
    tokio::time::sleep(Duration::from_millis(100)).await;
    desk.acted.lock().unwrap().push(desk.name);
    Ok(())
}

#[saga(version = 1, owner = "desk")]
async fn acting(cx: &mut Saga) -> Result<(), StepError<Never>> {
    act(cx).await?;
    Ok(())
}

async fn engine(store: &Arc<impl Store>, desk: Desk) -> Engine<Desk> {
    let mut settings = Settings::default();
    settings.lease = Duration::from_millis(400);
    settings.renew = Duration::from_millis(100);
    settings.poll = Duration::from_millis(20);
    Engine::builder(store.clone(), desk).settings(settings).saga::<acting>().start().await.unwrap()
}

/// The first worker's runtime is blocked while its step waits; when it is free again, the wait is over and so is the lease, both at once.
#[tokio::test]
async fn an_attempt_does_not_go_on_behind_a_lease_that_has_ended() {
    let store = Arc::new(MemoryStore::new());
    let desk = |name| Desk { name, began: Arc::default(), acted: Arc::default() };
    let first = desk("first");
    let second = Desk { name: "second", ..first.clone() };
    let (stalling, seen) = (store.clone(), first.clone());
    let stalls = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let engine = engine(&stalling, first.clone()).await;
            let run = engine.start(acting()).await.unwrap().run();
            wait_until!(!first.began.lock().unwrap().is_empty());
            std::thread::sleep(Duration::from_millis(1_500));
            // Time to do what it must not.
            tokio::time::sleep(Duration::from_millis(300)).await;
            run
        })
    });
    wait_until!(!seen.began.lock().unwrap().is_empty());
    let engine = engine(&store, second).await;
    let run = tokio::task::spawn_blocking(|| stalls.join().unwrap()).await.unwrap();
    assert_eq!(engine.run::<acting>(run).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(()));
    assert_eq!(*seen.began.lock().unwrap(), ["first", "second"]);
    assert_eq!(*seen.acted.lock().unwrap(), ["second"], "the first has lost the run, and acts no more");
}

/// Never answers the first of these requests.
#[derive(Default)]
struct Silent {
    renewals: Mutex<u32>,
    claims: Mutex<u32>,
}

impl Interceptor for Silent {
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
async fn a_store_that_does_not_answer_for_as_long_as_a_lease_is_asked_again() {
    let silent = Arc::new(Silent::default());
    let store = Arc::new(InterceptedStore::new(Arc::new(MemoryStore::new()), silent.clone()));
    let desk = Desk { name: "only", began: Arc::default(), acted: Arc::default() };
    let _engine = engine(&store, desk).await;
    // Nobody works on it who has not claimed it.
    let run = Client::new(store).start(acting()).await.unwrap();
    let ended = tokio::time::timeout(Duration::from_secs(20), run.outcome()).await;
    assert_eq!(ended.expect("it is never claimed").unwrap(), RunOutcome::Completed(()));
    wait_until!(*silent.renewals.lock().unwrap() >= 3, seconds = 20);
}
