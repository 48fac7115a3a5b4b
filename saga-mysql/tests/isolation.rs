//! A transactional step has the stated isolation level or its pool's, and its journal entry is correct at each level.

use crate::common::{LONG, Log, TABLES, column, count, create, execute, leased, start, worker, write};
use crate::transactional::order;
use saga_cluster::MySqlServer;
use saga_core::store::conformance::requests::{append, new_run, question, signal};
use saga_core::store::{
    Append, InboxPost, Page, Refused, RelatedWrite, ReviewChange, Store, StoreError, TransactionalStore, Write,
};
use saga_core::{Engine, PlainFailure, Saga, StepCx, saga, step};
use saga_mysql::{IsolationLevel, MySqlOptions, MySqlStore};
use sqlx::mysql::MySqlPoolOptions;
use sqlx::{AssertSqlSafe, Executor, MySqlPool};
use std::sync::Arc;

// ANCHOR: level
async fn open(url: &str) -> Result<MySqlStore, StoreError> {
    MySqlOptions::url(url).isolation_level(IsolationLevel::ReadCommitted).open().await
}
// ANCHOR_END: level

async fn read_committed_pool(url: &str) -> Result<MySqlPool, sqlx::Error> {
    const LEVEL: &str = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED";
    MySqlPoolOptions::new()
        .after_connect(|connection, _| Box::pin(async move { connection.execute(LEVEL).await.map(drop) }))
        .connect(url)
        .await
}

/// Returns whether a step that has run `read` on an empty table keeps others from inserting into it.
async fn locks_the_range(store: &MySqlStore, read: &'static str) -> bool {
    let mut step = store.begin_for_a_step(LONG).await.unwrap();
    step.execute(read).await.unwrap();
    let mut other = store.begin_for_a_step(LONG).await.unwrap();
    let inserted = other.execute("SET innodb_lock_wait_timeout = 1; INSERT INTO locks VALUES (1)").await;
    store.roll_back(other).await.unwrap();
    store.roll_back(step).await.unwrap();
    inserted.inspect_err(|error| assert!(error.to_string().contains("Lock wait timeout"), "{error}")).is_err()
}

#[tokio::test]
async fn a_step_has_the_level_of_its_pool_or_server() {
    let (server, store) = start().await;
    let url = server.url();
    execute(&url, TABLES).await;
    assert!(locks_the_range(&store, "SELECT * FROM locks FOR UPDATE").await);
    let lowered = MySqlOptions::pool(read_committed_pool(&url).await.unwrap()).open().await.unwrap();
    assert!(!locks_the_range(&lowered, "SELECT * FROM locks FOR UPDATE").await);
    execute(&url, "SET GLOBAL TRANSACTION ISOLATION LEVEL SERIALIZABLE").await;
    assert!(locks_the_range(&MySqlStore::open(&url).await.unwrap(), "SELECT * FROM locks").await);
}

/// Runs two steps that each withdraw 100 from a balance of 100 if it suffices, and returns the balance. Both find the
/// account before the first locks it.
async fn balance_after_two_withdrawals(url: &str, store: &MySqlStore) -> String {
    const BALANCE: &str = "SELECT CAST(SUM(cents) AS SIGNED) FROM entries";
    execute(url, "DELETE FROM entries; INSERT INTO entries VALUES (100)").await;
    let mut steps = [store.begin_for_a_step(LONG).await.unwrap(), store.begin_for_a_step(LONG).await.unwrap()];
    for step in &mut steps {
        step.execute("SELECT id FROM accounts").await.unwrap();
    }
    for mut step in steps {
        step.execute("SELECT id FROM accounts WHERE id = 1 FOR UPDATE").await.unwrap();
        let balance: i64 = sqlx::query_scalar(BALANCE).fetch_one(&mut *step).await.unwrap();
        if balance >= 100 {
            step.execute("INSERT INTO entries VALUES (-100)").await.unwrap();
        }
        store.finish(step, append(leased(store).await, 1)).await.unwrap().unwrap();
    }
    column(url, BALANCE).await.concat()
}

#[tokio::test]
async fn the_stated_level_decides_whether_a_step_overdraws_an_account() {
    let server = MySqlServer::start().unwrap();
    let url = server.url();
    execute(&url, "CREATE TABLE accounts (id INT PRIMARY KEY); CREATE TABLE entries (cents INT)").await;
    execute(&url, "INSERT INTO accounts VALUES (1)").await;
    let pool = MySqlPoolOptions::new().max_connections(2).connect(&url).await.unwrap();
    let unstated = MySqlOptions::pool(pool);
    let raised = MySqlOptions::pool(read_committed_pool(&url).await.unwrap());
    for (options, expected) in [
        (unstated.clone().isolation_level(IsolationLevel::ReadCommitted), "0"),
        // These steps reuse the connections of the previous ones, and must not inherit their level.
        (unstated, "-100"),
        (raised.isolation_level(IsolationLevel::RepeatableRead), "-100"),
    ] {
        assert_eq!(balance_after_two_withdrawals(&url, &options.open().await.unwrap()).await, expected);
    }
}

#[step(read_only, idempotent)]
pub async fn look(_cx: &StepCx<MySqlStore>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn browsing(cx: &mut Saga) -> Result<(), PlainFailure> {
    look(cx).await?;
    Ok(())
}

/// Starts and stops a worker, and returns how often it has warned about the isolation level.
async fn warnings_at_start(log: &Log, store: MySqlStore, has_transactional_step: bool) -> usize {
    let builder = Engine::builder(Arc::new(store.clone()), store).saga::<browsing>();
    let builder = if has_transactional_step { builder.saga::<order>() } else { builder };
    builder.start().await.unwrap().stop(LONG).await;
    log.take().lines().filter(|line| line.contains("WARN") && line.contains(".isolation_level(")).count()
}

#[tokio::test]
async fn an_older_store_warns_at_each_start_until_the_program_states_a_level() {
    let (log, _guard) = Log::capture();
    let server = MySqlServer::start().unwrap();
    let url = server.url();
    let unstated = async || MySqlStore::open(&url).await.unwrap();
    assert_eq!(warnings_at_start(&log, unstated().await, true).await, 0, "a new store");

    execute(&url, "CREATE DATABASE scripted").await;
    let scripted = MySqlServer::url_at(server.port(), "scripted");
    execute(&scripted, &MySqlStore::migrations()).await;
    assert_eq!(warnings_at_start(&log, MySqlStore::open(&scripted).await.unwrap(), true).await, 0, "a scripted store");

    // This leaves a store of 0.1.2 to which 0.1.3 has added its ID, and an administrator the index `by_state`.
    execute(&url, "DELETE FROM saga_registers WHERE name = 'CREATED-SINCE'").await;
    assert_eq!(warnings_at_start(&log, unstated().await, true).await, 1, "an older store");
    assert_eq!(warnings_at_start(&log, unstated().await, false).await, 0, "no transactional step");
    assert_eq!(warnings_at_start(&log, open(&url).await.unwrap(), true).await, 0, "a stated level");
    let lowered = MySqlOptions::pool(read_committed_pool(&url).await.unwrap()).open().await.unwrap();
    assert_eq!(warnings_at_start(&log, lowered, true).await, 0, "a pool with the level of 0.1.2");

    execute(&url, &MySqlStore::migrations()).await;
    assert_eq!(
        warnings_at_start(&log, unstated().await, true).await,
        1,
        "neither starts nor the script end the warning"
    );
}

/// The pool has one connection, so this also shows that no other request waits for the pool.
#[tokio::test]
async fn the_commit_of_a_step_sees_what_happened_after_its_snapshot() {
    let server = MySqlServer::with(&["loose-innodb_snapshot_isolation=ON"]).unwrap();
    let url = server.url();
    execute(&url, TABLES).await;
    let other = MySqlStore::open(&url).await.unwrap();
    for level in ["READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"] {
        let pool = MySqlPoolOptions::new().max_connections(1).connect(&url).await.unwrap();
        pool.execute(AssertSqlSafe(format!("SET SESSION TRANSACTION ISOLATION LEVEL {level}"))).await.unwrap();
        let store = MySqlOptions::pool(pool).open().await.unwrap();
        let begin = async || {
            let mut step = store.begin_for_a_step(LONG).await.unwrap();
            step.execute("SELECT * FROM orders; INSERT INTO orders VALUES (1)").await.unwrap();
            step
        };
        let (run, mut step) = (leased(&store).await, begin().await);

        let parent = leased(&store).await;
        let report = InboxPost { once: Some("report".to_owned()), ..signal(parent) };
        write(&store, Write::Post(report.clone())).await.unwrap();
        write(&store, Write::Post(signal(run))).await.unwrap();
        assert_eq!(store.inbox(run, 0, 9).await.unwrap().len(), 1);
        let mut earlier = other.begin_for_a_step(LONG).await.unwrap();
        earlier.publish("topic", "key", "earlier").await.unwrap();
        let reviews = vec![ReviewChange::Open(Box::new(question(1)))];
        other.finish(earlier, Append { reviews, ..append(run, 1) }).await.unwrap().unwrap();
        step.publish("topic", "key", "later").await.unwrap();
        store.renew(&worker(), LONG).await.unwrap();

        let outcome = Append {
            inbox_taken: vec![1],
            reviews: vec![ReviewChange::Settle { review: 1, decision: "retry".to_owned(), by: "anna".to_owned() }],
            relatives: vec![RelatedWrite::Tell(Box::new(report)), RelatedWrite::Begin(Box::new(new_run(level)))],
            ..append(run, 2)
        };
        store.finish(step, outcome).await.unwrap().unwrap();
        let pending = async |run| store.inbox(run, 0, 9).await.unwrap().len();
        let reviews = store.reviews(true, Page::first(9)).await.unwrap().len();
        assert_eq!((pending(run).await, pending(parent).await, reviews), (0, 1, 0), "{level}");
        assert!(store.find("", level).await.unwrap().is_some());

        let (step, key) = (begin().await, format!("taken under {level}"));
        create(&store, new_run(&key)).await;
        let relatives = vec![RelatedWrite::Begin(Box::new(new_run(&key)))];
        let taken = store.finish(step, Append { relatives, ..append(run, 3) }).await.unwrap();
        assert!(matches!(taken, Err(Refused::Rejected(_))), "{level}: {taken:?}");

        let step = begin().await;
        execute(&url, "UPDATE saga_runs SET fence = 2").await;
        let stale = store.finish(step, append(run, 3)).await.unwrap();
        assert!(matches!(stale, Err(Refused::StaleFence { .. })), "{level}: {stale:?}");
    }
    assert_eq!(count(&url, "orders").await, 4);
    assert_eq!(column(&url, "SELECT number FROM saga_outbox ORDER BY id").await.concat(), "12345678");
}
