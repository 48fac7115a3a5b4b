//! Transactional steps commit their effect with their outcome, so they apply exactly once even if workers are killed.

mod boxed_errors;
mod simulated;

use saga_core::{Client, Engine, Failure, RunOutcome, Saga, StepCx, StepError, join, saga, step};
use saga_faults::kills::{WORKER_STORE, WorkerProcess, ended, retry_crash_loops, short_leases};
use saga_sqlite::rusqlite::{self, Connection, params};
use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde::{Deserialize, Serialize};
use std::path::Path;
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

impl From<rusqlite::Error> for Shop {
    fn from(error: rusqlite::Error) -> Shop {
        Shop::Database(error.to_string())
    }
}

#[step(transactional, compensable(undo = restock, needs = output))]
pub async fn deduct(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, sku: &str, count: u32) -> Result<u32, Shop> {
    let taken =
        tx.execute("UPDATE stock SET amount = amount - ?2 WHERE sku = ?1 AND amount >= ?2", params![sku, count])?;
    if taken == 0 { Err(Shop::SoldOut) } else { Ok(count) }
}

/// Not idempotent: the engine guarantees that it applies only once.
pub async fn restock(
    _cx: &StepCx<SqliteStore>,
    tx: &mut SqliteTransaction,
    sku: &str,
    _count: u32,
    made: &u32,
) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount + ?2 WHERE sku = ?1", params![sku, made])?;
    Ok(())
}

#[step(transactional, irreversible)]
pub async fn record(cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, declined: bool) -> Result<(), Shop> {
    if declined {
        return Err(Shop::Declined);
    }
    tx.execute("INSERT INTO orders (run) VALUES (?1)", [cx.run().to_string()])?;
    Ok(())
}

/// Tries to commit its own transaction.
#[allow(deprecated, reason = "the macro warns about this misuse")]
#[step(transactional, irreversible)]
pub async fn commit_early(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = 0", [])?;
    tx.execute_batch("COMMIT")?;
    Ok(())
}

/// Rolls back its own transaction, and then tries to write.
#[allow(deprecated, reason = "the macro warns about this misuse")]
#[step(transactional, irreversible)]
pub async fn write_after_rollback(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Shop> {
    tx.execute_batch("ROLLBACK")?;
    tx.execute("UPDATE stock SET amount = 0", [])?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn writes_after_rollback(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    deduct(cx, "pen", 1).await?;
    write_after_rollback(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, sku: String, count: u32, declined: bool) -> Result<u32, StepError<Shop>> {
    let taken = deduct(cx, &sku, count).await?;
    record(cx, declined).await?;
    Ok(*taken)
}

#[saga(version = 1, owner = "shop")]
pub async fn commits_early(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    deduct(cx, "pen", 1).await?;
    commit_early(cx).await?;
    Ok(())
}

/// Wakes `await_bell` just before it returns, so that both steps finish at the same time.
#[step(transactional, compensable(undo = put_back))]
pub async fn ring(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount - 1", [])?;
    tokio::time::sleep(Duration::from_millis(100)).await;
    BELL.notify_one();
    Ok(())
}

pub async fn put_back(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, _made: Option<&()>) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount + 1", [])?;
    Ok(())
}

static BELL: tokio::sync::Notify = tokio::sync::Notify::const_new();

#[step(read_only, idempotent)]
pub async fn await_bell(_cx: &StepCx<SqliteStore>) -> Result<(), Shop> {
    BELL.notified().await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn finish_together(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    join!(cx, { Ok(ring(cx).await.map(drop)?) }, { Ok(await_bell(cx).await.map(drop)?) }).await?;
    Ok(())
}

#[step(read_only, idempotent)]
pub async fn quick_read(_cx: &StepCx<SqliteStore>) -> Result<(), Shop> {
    tokio::time::sleep(Duration::from_millis(30)).await;
    Ok(())
}

/// The second branch finishes, and the timer of the third fires, while the first holds the write lock.
#[saga(version = 1, owner = "shop")]
pub async fn overtaken(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    join!(cx, { Ok(take_slowly(cx).await.map(drop)?) }, { Ok(quick_read(cx).await.map(drop)?) }, {
        saga_core::sleep(cx, Duration::from_millis(60)).await;
        Ok(())
    })
    .await?;
    Ok(())
}

#[step(transactional, compensable(undo = put_back))]
pub async fn take_slowly(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount - 1", [])?;
    tokio::time::sleep(Duration::from_millis(150)).await;
    Ok(())
}

fn shop(path: &Path) -> SqliteStore {
    let store = SqliteStore::open(path).unwrap();
    let tables =
        "CREATE TABLE stock (sku TEXT PRIMARY KEY, amount INTEGER NOT NULL); CREATE TABLE orders (run TEXT NOT NULL);
                  INSERT INTO stock VALUES ('pen', 1000)";
    Connection::open(path).unwrap().execute_batch(tables).unwrap();
    store
}

async fn engine(store: &SqliteStore) -> Engine<SqliteStore> {
    let builder = Engine::builder(Arc::new(store.clone()), store.clone()).settings(short_leases());
    let builder = builder.saga::<order>().saga::<commits_early>().saga::<writes_after_rollback>();
    builder.saga::<finish_together>().saga::<overtaken>().start().await.unwrap()
}

fn number(path: &Path, query: &str) -> i64 {
    Connection::open(path).unwrap().query_row(query, [], |row| row.get(0)).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_cannot_end_its_own_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let engine = engine(&shop(&path)).await;
    let commit_early = ended(&engine.start(commits_early()).await.unwrap()).await;
    assert!(
        matches!(&commit_early, RunOutcome::Refused(error) if error.to_string().contains("not authorized")),
        "{commit_early:?}"
    );
    let write_after_rollback = ended(&engine.start(writes_after_rollback()).await.unwrap()).await;
    assert!(matches!(&write_after_rollback, RunOutcome::Refused(_)), "{write_after_rollback:?}");
    let counted = (number(&path, "SELECT amount FROM stock"), number(&path, "SELECT count(*) FROM orders"));
    assert_eq!(counted, (1_000, 0));
}

/// No other connection can write while the transaction is open, so it must also carry the other step's outcome.
#[tokio::test(flavor = "multi_thread")]
async fn a_concurrent_outcome_commits_with_the_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let engine = engine(&shop(&path)).await;
    let run = engine.start(finish_together()).await.unwrap();
    let outcome = tokio::time::timeout(Duration::from_secs(10), run.outcome()).await.expect("the run deadlocked");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert_eq!(number(&path, "SELECT amount FROM stock"), 999);
}

#[tokio::test(flavor = "multi_thread")]
async fn branches_that_finish_during_a_transaction_do_not_deadlock() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let engine = engine(&shop(&path)).await;
    let run = engine.start(overtaken()).await.unwrap();
    let outcome = tokio::time::timeout(Duration::from_secs(20), run.outcome()).await.expect("the run deadlocked");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert_eq!(number(&path, "SELECT amount FROM stock"), 999);
}

#[tokio::test]
async fn a_transactional_step_is_not_adopted_with_an_unknown_outcome() {
    let engine = engine(&SqliteStore::open_in_memory().unwrap()).await;
    let adoption = engine.adopt(overtaken()).sent::<take_slowly>("old-17", "the log has the request");
    let error = adoption.dry_run().await.unwrap_err().to_string();
    assert!(error.contains("`take_slowly` is `transactional`"), "{error}");
}

#[tokio::test]
async fn an_in_memory_database_refuses_transactional_steps() {
    let engine = engine(&SqliteStore::open_in_memory().unwrap()).await;
    let run = engine.start(order("pen".to_owned(), 3, false)).await.unwrap();
    let outcome = ended(&run).await;
    assert!(
        matches!(&outcome, RunOutcome::Refused(StepError::Unanswered(why)) if why.message.contains("open a file")),
        "{outcome:?}"
    );
}

/// The worker process of the next test.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "started as a process by another test"]
async fn worker() {
    let path = std::env::var(WORKER_STORE).unwrap();
    let _engine = engine(&SqliteStore::open(path).unwrap()).await;
    std::future::pending::<()>().await;
}

/// Each order deducts one item; half are declined and restock it. Neither the step nor its undo deduplicates.
#[tokio::test(flavor = "multi_thread")]
async fn killed_workers_neither_lose_nor_repeat_effects() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let client = Client::new(Arc::new(shop(&path)));
    let mut runs = Vec::new();
    for number in 0..150 {
        runs.push(client.start(order("pen".to_owned(), 1, number % 2 == 0)).await.unwrap());
    }
    for round in 0..10 {
        let workers = [
            WorkerProcess::start("transactional::worker", &path),
            WorkerProcess::start("transactional::worker", &path),
        ];
        tokio::time::sleep(Duration::from_millis(150 + 40 * round)).await;
        drop(workers);
    }
    let last = WorkerProcess::start("transactional::worker", &path);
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
    let lost = number(&path, "SELECT count(*) FROM saga_journal WHERE kind = 'attempt_lost'");
    let left = 1_000 - number(&path, "SELECT amount FROM stock");
    assert_eq!((bought, left, number(&path, "SELECT count(*) FROM orders")), (75, 75, 75), "{lost} attempts were lost");
    assert!(lost > 0, "the kills must have interrupted an attempt");
}
