//! Who waits for a run hears of it when it happens, also through another connection to the store.

use crate::fixtures::virtual_store;
use saga_core::store::Store;
use saga_core::time::{millis, minutes};
use saga_core::{Client, Engine, PlainFailure, Saga, saga, sleep};
use std::sync::Arc;
use tokio::time::Instant;

#[saga(version = 1, owner = "me")]
pub async fn nap(cx: &mut Saga, length: u32) -> Result<(), PlainFailure> {
    sleep(cx, millis(length)).await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_client_that_has_waited_long_does_not_wait_for_its_next_look() {
    let store = virtual_store();
    let engine = Engine::builder(store.clone(), ()).saga::<nap>().start().await.unwrap();
    let near = engine.start(nap(3_601_234)).await.unwrap();
    let far = Client::new(store).run::<nap>(near.run()).await.unwrap();
    let (near, far) = tokio::join!(async { near.outcome().await.map(|_| Instant::now()) }, async {
        far.outcome().await.map(|_| Instant::now())
    });
    assert_eq!(near.unwrap(), far.unwrap());
}

#[tokio::test]
async fn a_sqlite_store_hears_of_the_end_that_another_one_wrote() {
    let folder = tempfile::tempdir().unwrap();
    let open = || Arc::new(typed_sagas::SqliteStore::open(folder.path().join("runs.db")).unwrap());
    let (engine, other) = (Engine::builder(open(), ()).saga::<nap>().start().await.unwrap(), open());
    let mut listener = other.news().unwrap().listen();
    let run = engine.start(nap(1)).await.unwrap().run();
    assert!(tokio::time::timeout(minutes(1), listener.next()).await.unwrap().concerns(run));
    assert_eq!(other.ended(vec![run]).await.unwrap(), [run]);
}
