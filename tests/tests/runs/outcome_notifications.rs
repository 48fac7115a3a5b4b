//! A caller that waits for an outcome is notified without polling, even through another connection to the store.

use crate::fixtures::virtual_store;
use saga_core::store::{Store, StoreFuture};
use saga_core::time::{millis, minutes};
use saga_core::{Client, Engine, PlainFailure, RunOutcome, Saga, saga, sleep};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use std::sync::{Arc, Mutex};
use tokio::time::Instant;

#[saga(version = 1, owner = "me")]
pub async fn nap(cx: &mut Saga, duration_ms: u32) -> Result<(), PlainFailure> {
    sleep(cx, millis(duration_ms)).await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_waiting_client_is_notified_before_its_next_poll() {
    let store = virtual_store();
    let engine = Engine::builder(store.clone(), ()).saga::<nap>().start().await.unwrap();
    let local = engine.start(nap(3_601_234)).await.unwrap();
    let remote = Client::new(store).run::<nap>(local.id()).await.unwrap();
    let (local, remote) = tokio::join!(async { local.outcome().await.map(|_| Instant::now()) }, async {
        remote.outcome().await.map(|_| Instant::now())
    });
    assert_eq!(local.unwrap(), remote.unwrap());
}

/// Records the names of a client's requests.
#[derive(Default)]
struct Requests(Mutex<Vec<&'static str>>);

impl Interceptor for Requests {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        self.0.lock().unwrap().push(name);
        Box::pin(async { Ok(()) })
    }
}

#[tokio::test(start_paused = true)]
async fn a_client_reads_the_outcome_of_a_short_run_in_one_request() {
    let store = virtual_store();
    let requests = Arc::new(Requests::default());
    let client = Client::new(Arc::new(InterceptedStore::new(store.clone(), requests.clone())));
    let run = client.start(nap(0)).await.unwrap();
    requests.0.lock().unwrap().clear();
    // The memory store does not announce due runs, but a worker claims them as soon as it starts.
    let (outcome, _engine) = tokio::join!(run.outcome(), Engine::builder(store, ()).saga::<nap>().start());
    assert!(matches!(outcome.unwrap(), RunOutcome::Completed(())));
    assert_eq!(*requests.0.lock().unwrap(), ["last_entries"]);
}

#[tokio::test]
async fn a_sqlite_connection_is_notified_when_another_ends_a_run() {
    let folder = tempfile::tempdir().unwrap();
    let open = || Arc::new(typed_sagas::SqliteStore::open(folder.path().join("runs.db")).unwrap());
    let (_engine, other) = (Engine::builder(open(), ()).saga::<nap>().start().await.unwrap(), open());
    let mut listener = other.news().unwrap().listen();
    let run = Client::new(other.clone()).start(nap(1)).await.unwrap().id();
    assert!(tokio::time::timeout(minutes(1), listener.next()).await.unwrap().concerns(run));
    assert_eq!(other.ended(vec![run]).await.unwrap(), [run]);
}
