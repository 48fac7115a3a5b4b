//! Transactional steps commit their effect with their outcome, so they run exactly once despite worker and server
//! crashes.

use crate::common::query_number;
use saga_cluster::Cluster;
use saga_core::store::{Page, RunFilter};
use saga_core::{Client, Engine, Failure, RunOutcome, Saga, StepCx, StepError, saga, step};
use saga_faults::kills::{WORKER_STORE, WorkerProcess, ended, retry_crash_loops, short_leases};
use saga_postgres::sqlx::{self, Connection, Executor, PgConnection};
use saga_postgres::{PgStore, PgTransaction};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum Shop {
    #[failure(refused)]
    #[error("sold out")]
    SoldOut,
    #[failure(refused)]
    #[error("declined")]
    Declined,
    #[failure(transient)]
    #[error("the database: {0}")]
    Database(String),
}

impl From<sqlx::Error> for Shop {
    fn from(error: sqlx::Error) -> Shop {
        Shop::Database(error.to_string())
    }
}

#[step(transactional, compensable(undo = restock))]
pub async fn deduct(_cx: &StepCx<PgStore>, tx: &mut PgTransaction, sku: &str, count: i32) -> Result<i32, Shop> {
    let taken = sqlx::query("UPDATE stock SET amount = amount - $2 WHERE sku = $1 AND amount >= $2")
        .bind(sku)
        .bind(count)
        .execute(&mut **tx)
        .await?;
    if taken.rows_affected() == 0 {
        return Err(Shop::SoldOut);
    }
    Ok(count)
}

/// Not idempotent: it relies on the engine to run it exactly once.
pub async fn restock(
    _cx: &StepCx<PgStore>,
    tx: &mut PgTransaction,
    sku: &str,
    count: i32,
    _output: Option<&i32>,
) -> Result<(), Shop> {
    sqlx::query("UPDATE stock SET amount = amount + $2 WHERE sku = $1")
        .bind(sku)
        .bind(count)
        .execute(&mut **tx)
        .await?;
    Ok(())
}

#[step(transactional, irreversible)]
pub async fn record(cx: &StepCx<PgStore>, tx: &mut PgTransaction, declined: bool) -> Result<(), Shop> {
    if declined {
        return Err(Shop::Declined);
    }
    sqlx::query("INSERT INTO orders (run) VALUES ($1)").bind(cx.run().0).execute(&mut **tx).await?;
    Ok(())
}

/// Violates a deferred constraint, so the commit fails.
#[step(transactional, irreversible)]
pub async fn overbook(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<(), Shop> {
    sqlx::query("INSERT INTO seats VALUES (1)").execute(&mut **tx).await?;
    Ok(())
}

/// Swallows the error of a statement.
#[step(transactional, irreversible)]
pub async fn careless(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<(), Shop> {
    sqlx::query("INSERT INTO nowhere VALUES (1)").execute(&mut **tx).await.ok();
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, sku: String, count: i32, declined: bool) -> Result<i32, StepError<Shop>> {
    let taken = deduct(cx, &sku, count).await?;
    record(cx, declined).await?;
    Ok(*taken)
}

#[saga(version = 1, owner = "shop")]
pub async fn overbooked(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    deduct(cx, "pen", 1).await?;
    overbook(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn carelessly(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    deduct(cx, "pen", 1).await?;
    careless(cx).await?;
    Ok(())
}

async fn shop() -> (Cluster, String) {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    PgConnection::connect(&url)
        .await
        .unwrap()
        .execute(
            "CREATE TABLE stock (sku text PRIMARY KEY, amount int NOT NULL CHECK (amount >= 0));
             CREATE TABLE orders (run uuid NOT NULL);
             CREATE TABLE seats (seat int UNIQUE DEFERRABLE INITIALLY DEFERRED);
             INSERT INTO seats VALUES (1);
             INSERT INTO stock VALUES ('pen', 1000)",
        )
        .await
        .unwrap();
    (cluster, url)
}

async fn engine(store: &PgStore) -> Engine<PgStore> {
    let builder = Engine::builder(Arc::new(store.clone()), store.clone()).settings(short_leases());
    builder.saga::<order>().saga::<overbooked>().saga::<carelessly>().start().await.unwrap()
}

async fn stock(url: &str) -> i64 {
    query_number(url, "SELECT amount::bigint FROM stock").await
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_commit_fails_the_step_and_undoes_the_run() {
    let (_cluster, url) = shop().await;
    let engine = engine(&PgStore::open(&url).await.unwrap()).await;
    let overbooked = ended(&engine.start(overbooked()).await.unwrap()).await;
    let RunOutcome::Refused(StepError::Unanswered(report)) = overbooked else { panic!("{overbooked:?}") };
    assert!(report.message.contains("seats_seat_key"), "{report:?}");
    let careless = ended(&engine.start(carelessly()).await.unwrap()).await;
    let RunOutcome::Refused(StepError::Unanswered(report)) = careless else { panic!("{careless:?}") };
    assert!(report.message.contains("did not answer with an error"), "{report:?}");
    assert_eq!(stock(&url).await, 1_000);
}

/// The worker process for the test below.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "started as a process by another test"]
async fn worker() {
    let url = std::env::var(WORKER_STORE).unwrap();
    let _engine = engine(&PgStore::open(&url).await.unwrap()).await;
    std::future::pending::<()>().await;
}

/// Each order deducts one item; half are declined and restock it. Neither the step nor its undo deduplicates.
#[tokio::test(flavor = "multi_thread")]
async fn worker_kills_and_a_server_crash_lose_and_repeat_nothing() {
    let (mut cluster, url) = shop().await;
    let client = Client::new(Arc::new(PgStore::open(&url).await.unwrap()));
    let mut runs = Vec::new();
    for number in 0..150 {
        runs.push(client.start(order("pen".to_owned(), 1, number % 2 == 0)).await.unwrap());
    }
    for round in 0..8 {
        let workers =
            [WorkerProcess::start("transactional::worker", &url), WorkerProcess::start("transactional::worker", &url)];
        tokio::time::sleep(Duration::from_millis(400 + 60 * round)).await;
        if round == 4 {
            tokio::task::block_in_place(|| cluster.crash().unwrap());
        }
        drop(workers);
    }
    let last = WorkerProcess::start("transactional::worker", &url);
    let operator = tokio::spawn(retry_crash_loops(client.clone()));
    let mut bought = 0;
    for run in &runs {
        match ended(run).await {
            RunOutcome::Completed(1) => bought += 1,
            RunOutcome::Refused(StepError::Failed(Shop::Declined)) => {}
            other => panic!("{other:?}"),
        }
    }
    assert!(!operator.is_finished(), "a review other than a crash loop was opened");
    operator.abort();
    drop(last);
    let lost = query_number(&url, "SELECT count(*) FROM saga.saga_journal WHERE kind = 'attempt_lost'").await;
    let counted = (bought, 1_000 - stock(&url).await, query_number(&url, "SELECT count(*) FROM orders").await);
    assert_eq!(counted, (75, 75, 75), "{lost} attempts were lost");
    assert_eq!(client.store().list(RunFilter::default(), Page::first(200)).await.unwrap().len(), 150);
    assert!(lost > 0, "the kills must have hit something");
}
