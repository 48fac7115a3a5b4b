//! Starting, signalling and cancelling runs in the caller's transaction, which is `REPEATABLE READ` by default.

use crate::common::{TABLES, column, connect, count, execute, lose_a_deadlock, start, until_blocked};
use saga_cluster::MySqlServer;
use saga_core::decide::State;
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{Refused, StoreError};
use saga_core::{CancelResult, ClientError, Engine, Handle, RunOutcome, Uncommitted};
use saga_faults::shop::{Paid, order, worker};
use saga_faults::{FakeRemote, person, wait_until};
use saga_mysql::{MySqlOptions, MySqlStore};
use sqlx::{AssertSqlSafe, Connection, Executor, MySql, MySqlConnection, Transaction};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

const ORDER: &str = "SELECT * FROM orders; INSERT INTO orders VALUES (1)";

struct Shop {
    engine: Engine<FakeRemote>,
    store: MySqlStore,
    server: MySqlServer,
}

impl Shop {
    async fn open() -> Shop {
        let (server, store) = start().await;
        execute(&server.url(), TABLES).await;
        Shop { engine: worker(store.clone(), &FakeRemote::default()).await.unwrap(), store, server }
    }

    /// Begins a transaction, takes its snapshot, and writes an order.
    async fn begin(&self) -> Transaction<'static, MySql> {
        let mut tx = self.store.pool().begin().await.unwrap();
        tx.execute(ORDER).await.unwrap();
        tx
    }

    async fn place(&self, tx: &mut MySqlConnection, key: &str) -> Result<Uncommitted<order, MySqlStore>, ClientError> {
        self.engine.start(order(1, vec![])).key(key).in_transaction(&self.store, tx).await
    }

    async fn waiting(&self, key: &str) -> Handle<order> {
        let run = self.engine.start(order(1, vec![])).key(key).await.unwrap();
        wait_until!(run.status().await.unwrap().state == State::Waiting);
        run
    }

    async fn counts(&self) -> [u64; 3] {
        let url = self.server.url();
        [count(&url, "orders").await, count(&url, "saga_runs").await, count(&url, "saga_inbox").await]
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn open_transactions_lock_no_gaps() {
    let shop = Shop::open().await;
    let (mut first, mut second) = (shop.begin().await, shop.begin().await);
    let (one, two) = (shop.place(&mut first, "a").await.unwrap(), shop.place(&mut second, "b").await.unwrap());
    for once in ["x", "y"] {
        one.send_once(&mut first, once, Paid::Cash).await.unwrap();
        two.send_once(&mut second, once, Paid::Cash).await.unwrap();
    }
    // Other runs start, receive signals and end while both transactions are open.
    let run = shop.waiting("c").await;
    run.send_once("z", Paid::Cash).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(_)));
    one.commit(first).await.unwrap();
    two.commit(second).await.unwrap();
    assert_eq!(shop.counts().await, [2, 3, 5]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_sees_what_was_committed_after_the_snapshot() {
    let shop = Shop::open().await;
    let mut connection = connect(&shop.server.url()).await;
    // This is the default from MariaDB 11.6.2.
    connection.execute("SET autocommit = 1 /*M!101108 , innodb_snapshot_isolation = ON */").await.unwrap();
    let mut tx = connection.begin().await.unwrap();
    tx.execute(ORDER).await.unwrap();
    let (paid, waiting) = (shop.waiting("paid").await, shop.waiting("waiting").await);
    paid.send_once("payment", Paid::Cash).await.unwrap();
    assert!(matches!(paid.outcome().await.unwrap(), RunOutcome::Completed(_)));

    let run = shop.place(&mut tx, "paid").await.unwrap();
    assert_eq!((run.id(), run.is_new()), (paid.id(), false));
    run.send_once(&mut tx, "payment", Paid::Cash).await.unwrap();
    let late = run.send(&mut tx, Paid::Cash).await;
    assert!(matches!(late, Err(ClientError::Refused(Refused::AlreadyEnded { .. }))), "{late:?}");

    let run = shop.engine.find::<order>("waiting").in_transaction(&shop.store, &mut tx).await.unwrap().unwrap();
    for _ in 0..2 {
        assert_eq!(run.cancel(&mut tx, "anna", "no\0more").await.unwrap(), CancelResult::Accepted);
    }
    tx.commit().await.unwrap();
    assert!(matches!(waiting.outcome().await.unwrap(), RunOutcome::Cancelled { .. }));
    assert_eq!(shop.counts().await, [1, 2, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_transactions_that_start_one_key_get_one_run() {
    let shop = Shop::open().await;
    let (mut first, mut second) = (shop.begin().await, shop.begin().await);
    let winner = shop.place(&mut first, "a").await.unwrap();
    let (loser, winner) = tokio::join!(shop.place(&mut second, "a"), async {
        until_blocked(&shop.server.url()).await;
        winner.commit(first).await.unwrap()
    });
    let loser = loser.unwrap();
    assert_eq!((loser.id(), loser.is_new()), (winner.id(), false));
    loser.commit(second).await.unwrap();
    assert_eq!(shop.counts().await, [2, 1, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_has_ended_or_is_elsewhere_starts_nothing() {
    let shop = Shop::open().await;
    let url = shop.server.url();
    let refused = shop.place(&mut connect(&url).await, "a").await.unwrap_err();
    assert!(refused.to_string().contains("no open transaction"), "{refused}");

    let mut tx = shop.begin().await;
    let run = shop.place(&mut tx, "a").await.unwrap();
    lose_a_deadlock(&url, &mut tx).await;
    let refused = shop.place(&mut tx, "b").await.unwrap_err();
    assert!(refused.to_string().contains("no open transaction"), "{refused}");
    let failed = run.commit(tx).await.unwrap_err();
    assert!(failed.to_string().contains("has already ended"), "{failed}");

    let mut manual = connect(&url).await;
    manual.execute("SET autocommit = 0").await.unwrap();
    let refused = shop.place(&mut manual.begin().await.unwrap(), "a").await.unwrap_err();
    assert!(refused.to_string().contains("`autocommit`"), "{refused}");

    let (other_server, _other_store) = start().await;
    let mut elsewhere = connect(&other_server.url()).await;
    let refused = shop.place(&mut elsewhere.begin().await.unwrap(), "a").await;
    assert!(matches!(refused, Err(ClientError::Store(StoreError::NotAStore(_)))), "{refused:?}");
    assert_eq!((shop.counts().await, count(&other_server.url(), "saga_runs").await), ([0, 0, 0], 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_does_not_rely_on_a_dirty_read() {
    let shop = Shop::open().await;
    let (mut first, mut connection) = (shop.begin().await, connect(&shop.server.url()).await);
    connection.execute("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED").await.unwrap();
    let mut second = connection.begin().await.unwrap();
    shop.place(&mut first, "a").await.unwrap();
    let (run, ()) = tokio::join!(shop.place(&mut second, "a"), async {
        until_blocked(&shop.server.url()).await;
        first.rollback().await.unwrap();
    });
    run.unwrap().commit(second).await.unwrap();
    assert_eq!(shop.counts().await, [0, 1, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dropped_request_loses_no_earlier_write_and_leaves_no_partial_run() {
    let shop = Shop::open().await;
    let url = shop.server.url();
    for waits in 0.. {
        // Prepare the statements first, so that the waits are those of their execution.
        let (mut connection, key) = (connect(&url).await, waits.to_string());
        shop.place(&mut connection.begin().await.unwrap(), &key).await.unwrap();
        let mut tx = connection.begin().await.unwrap();
        tx.execute(AssertSqlSafe(format!("INSERT INTO orders VALUES ({waits})"))).await.unwrap();
        let (mut request, mut polls) = (Box::pin(shop.place(&mut tx, &key)), 0..waits);
        let is_done = std::future::poll_fn(|context| match request.as_mut().poll(context) {
            Poll::Pending if polls.next().is_some() => Poll::Pending,
            result => Poll::Ready(result.is_ready()),
        })
        .await;
        drop(request);
        // The commit may fail, or hang because sqlx has lost its place in a response. It must not lose the order.
        if let Ok(Ok(())) = tokio::time::timeout(Duration::from_secs(2), tx.commit()).await {
            assert_eq!(count(&url, &format!("orders WHERE number = {waits}")).await, 1, "after {waits} waits");
        }
        if is_done {
            break;
        }
    }
    let without_journal = "saga_runs WHERE run NOT IN (SELECT run FROM saga_journal)";
    assert_eq!(count(&url, without_journal).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_loser_of_a_deadlock_can_roll_back_and_reuse_its_connection() {
    let shop = Shop::open().await;
    let (url, mut first) = (shop.server.url(), shop.begin().await);
    shop.place(&mut first, "a").await.unwrap();
    // Both wait for the key, and then block each other's insert.
    let attempts = async || {
        let mut connection = connect(&url).await;
        for attempt in 1.. {
            let mut tx = connection.begin().await.unwrap();
            tx.execute(ORDER).await.unwrap();
            match shop.place(&mut tx, "a").await {
                Ok(run) => return run.commit(tx).await.map(|_| attempt).unwrap(),
                Err(error) => assert!(matches!(error, ClientError::Store(StoreError::Unavailable(_))), "{error}"),
            }
            tx.rollback().await.unwrap();
        }
        0
    };
    let (second, third, ()) = tokio::join!(attempts(), attempts(), async {
        let inserts = "information_schema.processlist WHERE info LIKE '%INSERT INTO%' AND id <> CONNECTION_ID()";
        wait_until!(count(&url, &format!("{inserts} AND info LIKE '%saga_runs%'")).await == 2);
        until_blocked(&url).await;
        first.rollback().await.unwrap();
    });
    assert_eq!((second + third, shop.counts().await), (3, [2, 1, 0]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_was_purged_after_the_snapshot_starts_a_new_run() {
    let shop = Shop::open().await;
    let old = shop.waiting("a").await;
    old.send(Paid::Cash).await.unwrap();
    assert!(matches!(old.outcome().await.unwrap(), RunOutcome::Completed(_)));
    let mut tx = shop.begin().await;
    let admin = OperatorClient::new(Arc::new(shop.store.clone())).operator(person("ada", Role::Admin));
    assert_eq!(admin.purge(Duration::ZERO, "retention").await.unwrap().unwrap(), [old.id()]);
    // After a pause, the worker looks for its last commit. It must not take the purge for a loss.
    tokio::time::sleep(Duration::from_millis(400)).await;

    let run = shop.place(&mut tx, "a").await.unwrap();
    assert!(run.is_new() && run.id() != old.id());
    assert_eq!(shop.place(&mut tx, "a").await.unwrap().id(), run.id());
    run.send(&mut tx, Paid::Cash).await.unwrap();
    assert!(matches!(run.commit(tx).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(_)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_on_a_restored_copy_starts_nothing() {
    let (shop, (copy, _store)) = (Shop::open().await, start().await);
    let id = column(&shop.server.url(), "SELECT HEX(id) FROM saga_store").await.remove(0);
    execute(&copy.url(), &format!("UPDATE saga_store SET id = x'{id}'")).await;
    let refused = shop.place(&mut connect(&copy.url()).await.begin().await.unwrap(), "a").await;
    assert!(matches!(refused, Err(ClientError::Store(StoreError::NotAStore(_)))), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_times_out_on_a_lock_can_be_rolled_back() {
    let mut shop = Shop::open().await;
    shop.store = MySqlOptions::url(&shop.server.url()).request_timeout(Duration::from_secs(2)).open().await.unwrap();
    let (mut first, mut second) = (shop.begin().await, shop.begin().await);
    let run = shop.place(&mut first, "a").await.unwrap();
    second.execute("SET innodb_lock_wait_timeout = 3").await.unwrap();
    let failed = shop.place(&mut second, "a").await;
    assert!(matches!(failed, Err(ClientError::Store(StoreError::Unavailable(_)))), "{failed:?}");
    run.commit(first).await.unwrap();
    second.rollback().await.unwrap();
    assert_eq!(shop.counts().await, [1, 1, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_limit_of_the_server_is_not_reported_as_a_missing_store() {
    let shop = Shop::open().await;
    execute(&shop.server.url(), "SET GLOBAL max_prepared_stmt_count = 0").await;
    let failed = shop.place(&mut *shop.begin().await, "a").await;
    assert!(matches!(failed, Err(ClientError::Store(StoreError::Unavailable(_)))), "{failed:?}");
}
