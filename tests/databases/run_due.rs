//! `run_due` on a real database: a killed invocation, overlapping ones, and schedules.

use crate::database::{Database, Store, open_at};
use saga_core::decide::State;
use saga_core::store::{Page, RunFilter, Store as _};
use saga_core::time::{millis, minutes};
use saga_core::{Client, Defaults, DueReport, Engine, PlainFailure, Saga, StepCx, child, cron, saga, step};
use saga_faults::kills::{WORKER_STORE, WorkerProcess, short_leases};
use saga_faults::wait_until;
use std::fs;
use std::path::Path;
use std::sync::Arc;

/// Tells the test that a request is in flight, by creating the file `sent`. Only the first request hangs.
#[step(no_undo, idempotent)]
async fn hang_once(_cx: &StepCx, sent: &str) -> Result<(), PlainFailure> {
    if fs::File::create_new(sent).is_ok() {
        std::future::pending::<()>().await;
    }
    Ok(())
}

#[saga(version = 1, owner = "ops")]
async fn hanging(cx: &mut Saga, sent: String) -> Result<(), PlainFailure> {
    hang_once(cx, &sent).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
async fn leaf(_cx: &mut Saga) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "ops", exclusive(account))]
async fn parent(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    child(cx, leaf()).await?;
    Ok(account)
}

async fn invoke(store: Store) -> DueReport {
    let builder = Engine::builder(Arc::new(store), ()).defaults(Defaults::V1).settings(short_leases());
    builder.saga::<hanging>().saga::<parent>().saga::<leaf>().run_due(minutes(1)).await.unwrap()
}

async fn completed(store: &Store) -> usize {
    let filter = RunFilter { states: vec![State::Completed], ..RunFilter::default() };
    store.list(filter, Page::first(100)).await.unwrap().len()
}

#[tokio::test]
#[ignore = "started as a process by another test"]
async fn invocation() {
    invoke(open_at(&std::env::var(WORKER_STORE).unwrap()).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn later_invocations_take_over_from_a_killed_one() {
    let (db, folder) = (Database::open().await, tempfile::tempdir().unwrap());
    let sent = folder.path().join("sent").to_str().unwrap().to_owned();
    Client::new(Arc::new(db.store.clone())).start(hanging(sent.clone())).await.unwrap();
    let process = WorkerProcess::start("run_due::invocation", db.location());
    wait_until!(Path::new(&sent).exists(), seconds = 60);
    drop(process);
    while let Some(pause) = invoke(db.reopen().await).await.next_due_in {
        tokio::time::sleep(pause).await;
    }
    assert_eq!(completed(&db.store).await, 1);
    assert!(db.store.reviews(false, Page::first(1)).await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn overlapping_invocations_finish_all_runs_and_hold_no_lease() {
    let db = Database::open().await;
    let client = Client::new(Arc::new(db.store.clone()));
    for number in 0..12 {
        client.start(parent(number % 3)).await.unwrap();
    }
    let (one, other) = (db.reopen().await, db.reopen().await);
    tokio::join!(invoke(one), invoke(other));
    assert_eq!(completed(&db.store).await, 24);
    assert!(db.store.workers().await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invocation_starts_and_executes_the_runs_of_a_schedule() {
    let db = Database::open().await;
    let client = Client::new(Arc::new(db.store.clone()));
    client.schedule("tick", cron!("* * * * * *", "UTC"), leaf()).await.unwrap();
    tokio::time::sleep(millis(1_100)).await;
    let report = invoke(db.store.clone()).await;
    assert!(completed(&db.store).await > 0);
    assert!(report.next_due_in.is_some_and(|pause| pause <= millis(1_000)), "{report:?}");
}
