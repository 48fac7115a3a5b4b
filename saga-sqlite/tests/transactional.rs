//! Steps whose effect and whose outcome are one commit of the file: they take place exactly once, however their workers die.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

use saga_core::outbox::{Message, Publish, PublishError, Relay, RelaySettings};
use saga_core::simulate::explore;
use saga_core::{Client, Engine, Failure, RunOutcome, Saga, StepCx, StepError, join, saga, step};
use saga_faults::kills::{WORKER_STORE, WorkerProcess, ended, retry_crash_loops, short_leases};
use saga_faults::wait_until;
use saga_sqlite::rusqlite::{self, Connection, params};
use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::{Arc, Mutex};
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

/// Without a guard of its own: that it comes once is the engine's promise.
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

/// Ends its transaction by itself, which it cannot.
#[allow(deprecated, reason = "the compiler warns of it")]
#[step(transactional, irreversible)]
pub async fn hasty(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = 0", [])?;
    tx.execute_batch("COMMIT")?;
    Ok(())
}

/// Rolls back, and writes all the same.
#[allow(deprecated, reason = "the compiler warns of it")]
#[step(transactional, irreversible)]
pub async fn undecided(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Shop> {
    tx.execute_batch("ROLLBACK")?;
    tx.execute("UPDATE stock SET amount = 0", [])?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn undecidedly(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    deduct(cx, "pen", 1).await?;
    undecided(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, sku: String, count: u32, declined: bool) -> Result<u32, StepError<Shop>> {
    let taken = deduct(cx, &sku, count).await?;
    record(cx, declined).await?;
    Ok(*taken)
}

#[saga(version = 1, owner = "shop")]
pub async fn hastily(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    deduct(cx, "pen", 1).await?;
    hasty(cx).await?;
    Ok(())
}

/// Ends at the very moment at which the step beside it ends: that one is told.
#[step(transactional, compensable(undo = unring))]
pub async fn ring(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount - 1", [])?;
    tokio::time::sleep(Duration::from_millis(100)).await;
    BELL.notify_one();
    Ok(())
}

pub async fn unring(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, _made: Option<&()>) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount + 1", [])?;
    Ok(())
}

static BELL: tokio::sync::Notify = tokio::sync::Notify::const_new();

#[step(read_only, idempotent)]
pub async fn hear(_cx: &StepCx<SqliteStore>) -> Result<(), Shop> {
    BELL.notified().await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn both(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    join!(cx, { Ok(ring(cx).await.map(drop)?) }, { Ok(hear(cx).await.map(drop)?) }).await?;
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
    builder.saga::<order>().saga::<hastily>().saga::<undecidedly>().saga::<both>().start().await.unwrap()
}

fn number(path: &Path, query: &str) -> i64 {
    Connection::open(path).unwrap().query_row(query, [], |row| row.get(0)).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_step_writes_is_there_with_its_outcome_and_gone_with_its_undo() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let engine = engine(&shop(&path)).await;
    let bought = engine.start(order("pen".to_owned(), 3, false)).await.unwrap();
    assert_eq!(ended(&bought).await, RunOutcome::Completed(3));
    let declined = engine.start(order("pen".to_owned(), 3, true)).await.unwrap();
    assert!(matches!(ended(&declined).await, RunOutcome::Refused(StepError::Failed(Shop::Declined))));
    let sold_out = engine.start(order("pen".to_owned(), 5_000, false)).await.unwrap();
    assert!(matches!(ended(&sold_out).await, RunOutcome::Refused(StepError::Failed(Shop::SoldOut))));
    let hasty = ended(&engine.start(hastily()).await.unwrap()).await;
    assert!(matches!(&hasty, RunOutcome::Refused(error) if error.to_string().contains("not authorized")), "{hasty:?}");
    let undecided = ended(&engine.start(undecidedly()).await.unwrap()).await;
    assert!(matches!(&undecided, RunOutcome::Refused(_)), "{undecided:?}");
    let counted = (number(&path, "SELECT amount FROM stock"), number(&path, "SELECT count(*) FROM orders"));
    assert_eq!(counted, (997, 1));
}

/// While the transaction is open nobody else can write, not even what the step beside it brought.
#[tokio::test(flavor = "multi_thread")]
async fn what_ends_beside_a_transaction_is_committed_with_it() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let engine = engine(&shop(&path)).await;
    let run = engine.start(both()).await.unwrap();
    let outcome = tokio::time::timeout(Duration::from_secs(10), run.outcome()).await.expect("nobody waits for a lock");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert_eq!(number(&path, "SELECT amount FROM stock"), 999);
}

#[tokio::test]
async fn a_database_in_memory_says_that_it_cannot() {
    let engine = engine(&SqliteStore::open_in_memory().unwrap()).await;
    let run = engine.start(order("pen".to_owned(), 3, false)).await.unwrap();
    let outcome = ended(&run).await;
    assert!(
        matches!(&outcome, RunOutcome::Refused(StepError::Unanswered(why)) if why.message.contains("open a file")),
        "{outcome:?}"
    );
}

/// No test: a worker process of the one below, where that starts it.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "started as a process by another test"]
async fn worker() {
    let path = std::env::var(WORKER_STORE).unwrap();
    let _engine = engine(&SqliteStore::open(path).unwrap()).await;
    std::future::pending::<()>().await;
}

/// Each order takes one; half of them are declined and give it back. Neither the step nor its undo knows of keys or duplicates.
#[tokio::test(flavor = "multi_thread")]
async fn kills_of_workers_lose_and_repeat_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let client = Client::new(Arc::new(shop(&path)));
    let mut runs = Vec::new();
    for number in 0..150 {
        runs.push(client.start(order("pen".to_owned(), 1, number % 2 == 0)).await.unwrap());
    }
    for round in 0..10 {
        let workers = [WorkerProcess::on(&path), WorkerProcess::on(&path)];
        tokio::time::sleep(Duration::from_millis(150 + 40 * round)).await;
        drop(workers);
    }
    let last = WorkerProcess::on(&path);
    let operator = tokio::spawn(retry_crash_loops(client.clone()));
    let mut bought = 0;
    for run in &runs {
        match ended(run).await {
            RunOutcome::Completed(1) => bought += 1,
            RunOutcome::Refused(StepError::Failed(Shop::Declined)) => {}
            other => panic!("{other:?}"),
        }
    }
    assert!(!operator.is_finished(), "something else was asked");
    operator.abort();
    drop(last);
    let lost = number(&path, "SELECT count(*) FROM saga_journal WHERE kind = 'attempt_lost'");
    let left = 1_000 - number(&path, "SELECT amount FROM stock");
    assert_eq!((bought, left, number(&path, "SELECT count(*) FROM orders")), (75, 75, 75), "{lost} attempts were lost");
    assert!(lost > 0, "the kills must have hit something");
}

/// The simulator has no database: what the steps make is said, and takes place with its commit or not at all.
#[test]
fn it_is_walked_whole() {
    let walk = || {
        explore(|| order("pen".to_owned(), 1, false))
            .environment(|_| SqliteStore::open_in_memory().unwrap())
            .output::<deduct>(|| 1)
    };
    let summary =
        walk().output::<record>(|| ()).faults(2).walks(100, 3).run().unwrap_or_else(|found| panic!("{found}"));
    let ends: Vec<&str> = summary.ends.keys().map(String::as_str).collect();
    for end in ["completed, there: deduct, record", "refused, there: nothing", "cancelled, there: nothing"] {
        assert!(ends.contains(&end), "{end} is not among {ends:?}");
    }
    assert!(!ends.iter().any(|end| end.contains("unknown_outcome")), "{ends:?}");
    let missing = walk().run().unwrap_err();
    assert!(missing.fault.contains("`.output::<record>(..)`"), "{missing}");
}

/// Says so to the kitchen, and then is declined, or not.
#[step(transactional, irreversible)]
pub async fn tell(
    cx: &StepCx<SqliteStore>,
    tx: &mut SqliteTransaction,
    table: &str,
    declined: bool,
) -> Result<(), Shop> {
    tx.publish("kitchen", table, format!("{} cook", cx.run()))?;
    tx.publish("kitchen", table, format!("{} serve", cx.run()))?;
    if declined { Err(Shop::Declined) } else { Ok(()) }
}

#[saga(version = 1, owner = "shop")]
pub async fn meal(cx: &mut Saga, table: String, declined: bool) -> Result<(), StepError<Shop>> {
    tell(cx, &table, declined).await?;
    Ok(())
}

/// Remembers what arrived; every third time it says that nothing did.
#[derive(Clone, Default)]
struct Kitchen(Arc<Mutex<Vec<Message>>>);

impl Publish for Kitchen {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        let mut heard = self.0.lock().unwrap();
        heard.push(message.clone());
        if heard.len().is_multiple_of(3) { Err("nobody said yes".into()) } else { Ok(()) }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_of_what_took_place_arrive_at_least_once_and_in_the_order_of_their_key() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let store = shop(&path);
    let engine = Engine::builder(Arc::new(store.clone()), store.clone()).saga::<meal>().start().await.unwrap();
    let kitchen = Kitchen::default();
    let mut settings = RelaySettings::default();
    (settings.poll, settings.pause) = (Duration::from_millis(10), Duration::from_millis(20));
    let relays = [(); 2].map(|()| Relay::start(store.clone(), kitchen.clone(), settings.clone()));
    let mut expected = Vec::new();
    for number in 0..30 {
        let declined = number % 3 == 0;
        let run = engine.start(meal(format!("table {}", number % 4), declined)).await.unwrap();
        assert_eq!(matches!(ended(&run).await, RunOutcome::Refused(_)), declined);
        if !declined {
            expected.extend(["cook", "serve"].map(|word| format!("{} {word}", run.run())));
        }
    }
    wait_until!(number(&path, "SELECT count(*) FROM saga_outbox") == 0, seconds = 20);
    for relay in relays {
        relay.stop().await;
    }
    let heard = kitchen.0.lock().unwrap().clone();
    let mut words: Vec<String> = Vec::new();
    for message in &heard {
        let word = String::from_utf8(message.body.clone()).unwrap();
        if let Some(run) = word.strip_suffix(" serve") {
            assert!(words.contains(&format!("{run} cook")), "{run} was served before it was cooked");
        }
        if !words.contains(&word) {
            words.push(word);
        }
    }
    words.sort();
    expected.sort();
    assert_eq!(words, expected, "what was declined says nothing, all else is heard");
    assert!(heard.len() > words.len(), "some came twice");
}
