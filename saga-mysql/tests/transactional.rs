//! A transactional step's writes are committed with its journal entry, or not at all.

use crate::common::{
    LONG, Log, TABLES, column, connect, count, execute, leased, lose_a_deadlock, start, until_blocked,
};
use saga_cluster::{Cut, MySqlServer, Proxy};
use saga_core::outbox::{Outbox, Undeliverable};
use saga_core::store::conformance::requests::{append, entry, new_run};
use saga_core::store::{Append, NewRun, Refused, Store, TransactionalStore, Write};
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use saga_faults::wait_until;
use saga_mysql::{MySqlOptions, MySqlStore, MySqlTransaction};
use sqlx::mysql::MySqlPoolOptions;
use sqlx::{Connection, Executor};
use std::sync::Arc;
use std::time::Duration;

#[step(transactional, irreversible, retry(max_attempts = 5, initial_interval = "1ms"))]
pub async fn record(_cx: &StepCx<MySqlStore>, tx: &mut MySqlTransaction, number: i32) -> Result<(), PlainFailure> {
    sqlx::query("INSERT INTO orders VALUES (?)").bind(number).execute(&mut **tx).await?;
    tx.publish("orders", "key", number.to_string()).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, number: i32) -> Result<(), PlainFailure> {
    record(cx, number).await?;
    Ok(())
}

async fn begin_with_an_order(store: &MySqlStore) -> MySqlTransaction {
    let mut transaction = store.begin_for_a_step(LONG).await.unwrap();
    transaction.execute("INSERT INTO orders VALUES (1)").await.unwrap();
    transaction
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_takes_effect_once_however_its_commit_is_interrupted() {
    let server = MySqlServer::start().unwrap();
    execute(&server.url(), &format!("{TABLES}; CREATE DATABASE `saga?s`")).await;
    let proxy = Proxy::to(server.port()).unwrap();
    let store = MySqlOptions::url(&MySqlServer::url_at(proxy.port(), "shop")).database("saga?s").open().await.unwrap();
    let engine = Engine::builder(Arc::new(store.clone()), store).saga::<order>().start().await.unwrap();
    for (number, cut) in (1..).zip([Cut::Answer, Cut::Message]) {
        proxy.cut_at("XA COMMIT", cut);
        assert_eq!(engine.start(order(number)).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(()));
    }
    assert_eq!(proxy.cuts(), 2);
    assert_eq!(column(&server.url(), "SELECT number FROM orders ORDER BY 1").await, ["1", "2"]);
    assert_eq!(column(&server.url(), "SELECT body FROM `saga?s`.saga_outbox ORDER BY number").await, ["1", "2"]);
}

#[tokio::test]
async fn a_step_cannot_commit_without_its_entry() {
    let (server, store) = start().await;
    let (url, run) = (server.url(), leased(&store).await);
    execute(&url, TABLES).await;
    for statement in ["COMMIT", "BEGIN", "CREATE TABLE more (n INT)", "TRUNCATE locks", "LOCK TABLES locks WRITE"] {
        let mut transaction = begin_with_an_order(&store).await;
        transaction.execute(statement).await.unwrap_err();
        store.roll_back(transaction).await.unwrap();
    }
    let stale = store.finish(begin_with_an_order(&store).await, append(run, 7)).await.unwrap();
    assert!(matches!(stale, Err(Refused::WrongLength { .. })), "{stale:?}");
    drop(begin_with_an_order(&store).await);

    // The step ignores a deadlock, which has rolled back its first write, and writes again.
    let mut transaction = begin_with_an_order(&store).await;
    lose_a_deadlock(&url, &mut transaction).await;
    drop(transaction.execute("INSERT INTO orders VALUES (2)").await);
    let finished = store.finish(transaction, append(run, 1)).await;
    assert!(matches!(finished, Ok(Err(Refused::Rejected(_)))), "{finished:?}");

    // A deadlock that the step returns is its own failure, and not the store's.
    let mut transaction = begin_with_an_order(&store).await;
    lose_a_deadlock(&url, &mut transaction).await;
    store.roll_back(transaction).await.unwrap();
    assert_eq!((count(&url, "orders").await, count(&url, "saga_journal").await), (0, 1));
}

#[tokio::test]
async fn an_abandoned_step_keeps_no_statement_running() {
    let (server, store) = start().await;
    let url = server.url();
    execute(&url, TABLES).await;
    let mut application = connect(&url).await;
    application.execute("BEGIN; INSERT INTO locks VALUES (1)").await.unwrap();
    let mut transaction = begin_with_an_order(&store).await;
    tokio::select! {
        result = transaction.execute("SET innodb_lock_wait_timeout = 600; INSERT INTO locks VALUES (1)") => {
            panic!("{result:?}")
        }
        () = until_blocked(&url) => {}
    }
    drop(transaction);
    wait_until!(count(&url, "information_schema.processlist WHERE info LIKE 'INSERT INTO locks%'").await == 0);
    application.execute("COMMIT").await.unwrap();
    assert_eq!((count(&url, "orders").await, count(&url, "locks").await), (0, 1));
}

#[tokio::test]
async fn a_step_can_use_savepoints_and_leaves_the_pool_as_it_was() {
    let server = MySqlServer::start().unwrap();
    let pool = MySqlPoolOptions::new().max_connections(1).connect(&server.url()).await.unwrap();
    pool.execute(TABLES).await.unwrap();
    pool.execute("SET wait_timeout = 777").await.unwrap();
    let store = MySqlOptions::pool(pool.clone()).open().await.unwrap();
    let mut transaction = begin_with_an_order(&store).await;
    let mut savepoint = transaction.begin().await.unwrap();
    savepoint.execute("INSERT INTO orders VALUES (2)").await.unwrap();
    savepoint.rollback().await.unwrap();
    store.finish(transaction, append(leased(&store).await, 1)).await.unwrap().unwrap();
    store.roll_back(begin_with_an_order(&store).await).await.unwrap();

    let mut connection = pool.acquire().await.unwrap();
    assert!(!connection.is_in_transaction());
    let timeout: u64 = sqlx::query_scalar("SELECT @@wait_timeout").fetch_one(&mut *connection).await.unwrap();
    assert_eq!((timeout, column(&server.url(), "SELECT number FROM orders").await), (777, vec!["1".to_owned()]));
}

#[tokio::test]
async fn a_step_leaves_no_chained_transaction_in_the_pool() {
    let server = MySqlServer::with(&["completion_type=CHAIN"]).unwrap();
    let pool = MySqlPoolOptions::new().max_connections(1).connect(&server.url()).await.unwrap();
    pool.execute(TABLES).await.unwrap();
    let store = MySqlOptions::pool(pool.clone()).open().await.unwrap();
    store.finish(begin_with_an_order(&store).await, append(leased(&store).await, 1)).await.unwrap().unwrap();
    pool.execute("INSERT INTO orders VALUES (2)").await.unwrap();
    assert_eq!(count(&server.url(), "orders").await, 2);
}

#[tokio::test]
async fn a_step_can_use_a_temporary_table_unless_the_server_detaches_transactions() {
    let server = MySqlServer::with(&["loose-xa_detach_on_prepare=OFF"]).unwrap();
    let store = MySqlStore::open(&server.url()).await.unwrap();
    execute(&server.url(), TABLES).await;
    let mut transaction = store.begin_for_a_step(LONG).await.unwrap();
    let statements = "CREATE TEMPORARY TABLE staged (n INT); INSERT INTO staged VALUES (7);
        INSERT INTO orders SELECT n FROM staged; DROP TEMPORARY TABLE staged";
    transaction.execute(statements).await.unwrap();
    store.finish(transaction, append(leased(&store).await, 1)).await.unwrap().unwrap();
    assert_eq!(column(&server.url(), "SELECT number FROM orders").await, ["7"]);
}

#[tokio::test]
async fn an_oversized_message_is_undeliverable_and_a_large_one_arrives() {
    let server = MySqlServer::with(&["max_allowed_packet=20M", "sql_mode="]).unwrap();
    let store = MySqlStore::open(&server.url()).await.unwrap();
    let mut transaction = store.begin(LONG).await.unwrap();
    for (key, size, expected) in [(1_025, 1, "the limit is 1024"), (1, 20 << 20, "`max_allowed_packet` is 20971520")] {
        let error = transaction.publish("topic", &"k".repeat(key), vec![0; size]).await.unwrap_err();
        assert!(Undeliverable::within(&error).unwrap().to_string().contains(expected), "{error}");
    }
    // The protocol splits packets at 16 MiB.
    let (key, body) = ("\u{1F980}".repeat(256), vec![7; 17 << 20]);
    transaction.publish("topic", &key, body.clone()).await.unwrap();
    store.finish(transaction, append(leased(&store).await, 1)).await.unwrap().unwrap();
    let taken = store.take("", 9, Duration::ZERO).await.unwrap();
    assert!(matches!(&taken[..], [message] if message.key == key && message.body == body && message.number == 1));
}

#[tokio::test]
async fn the_log_of_statements_contains_no_payload() {
    let (log, _guard) = Log::capture();
    let (_server, store) = start().await;
    store.commit(vec![Write::Create(NewRun { entries: vec![entry("secret")], ..new_run("a") })]).await.unwrap();
    let mut transaction = store.begin(LONG).await.unwrap();
    transaction.publish("topic", "key", "secret").await.unwrap();
    let append = Append { entries: vec![entry("secret")], ..append(leased(&store).await, 1) };
    store.finish(transaction, append).await.unwrap().unwrap();

    let log = log.take();
    assert!(log.contains("saga_journal") && !log.contains("secret") && !log.contains("736563726574"), "{log}");
}
