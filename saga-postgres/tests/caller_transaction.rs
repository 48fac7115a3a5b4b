//! Starting, signalling and cancelling runs in the caller's transaction. `tests/databases` has what all SQL stores share.

use crate::common::{query_number, run_sql};
use saga_cluster::Cluster;
use saga_core::decide::State;
use saga_core::store::StoreError;
use saga_core::time::days;
use saga_core::{CancelResult, ClientError, Engine, Handle, RunOutcome, Uncommitted};
use saga_faults::shop::{Paid, order, worker};
use saga_faults::{FakeRemote, wait_until};
use saga_postgres::PgStore;
use sqlx::{Executor, PgConnection, PgPool};
use std::error::Error;

pub(crate) struct Shop {
    pub(crate) engine: Engine<FakeRemote>,
    pub(crate) store: PgStore,
    pub(crate) pool: PgPool,
    pub(crate) cluster: Cluster,
}

impl Shop {
    pub(crate) async fn open() -> Shop {
        let (cluster, remote) = (Cluster::start().unwrap(), FakeRemote::default());
        let (store, pool) =
            (PgStore::open(&cluster.url()).await.unwrap(), PgPool::connect(&cluster.url()).await.unwrap());
        pool.execute("CREATE TABLE orders (number int)").await.unwrap();
        Shop { engine: worker(store.clone(), &remote).await.unwrap(), store, pool, cluster }
    }

    async fn place(&self, tx: &mut PgConnection, key: &str) -> Uncommitted<order, PgStore> {
        tx.execute("INSERT INTO orders VALUES (1)").await.unwrap();
        self.engine.start(order(1, vec![])).key(key).in_transaction(&self.store, tx).await.unwrap()
    }

    async fn waiting(&self, key: &str) -> Handle<order> {
        let run = self.engine.start(order(1, vec![])).key(key).await.unwrap();
        wait_until!(run.status().await.unwrap().state == State::Waiting);
        run
    }

    async fn count(&self, table: &str) -> i64 {
        query_number(&self.cluster.url(), &format!("SELECT count(*) FROM {table}")).await
    }
}

fn is_serialization_failure(error: &sqlx::Error) -> bool {
    error.as_database_error().unwrap().code().unwrap() == "40001"
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_transaction_or_a_savepoint_takes_its_run_and_signal_with_it() {
    let shop = Shop::open().await;
    for end in ["SELECT pg_terminate_backend(pg_backend_pid())", "SELECT 1 / 0"] {
        let mut tx = shop.pool.begin().await.unwrap();
        let run = shop.place(&mut tx, "a").await;
        run.send(&mut tx, Paid::Cash).await.unwrap();
        tx.execute(end).await.unwrap_err();
        run.commit(tx).await.unwrap_err();
    }
    let mut tx = shop.pool.begin_with("BEGIN ISOLATION LEVEL SERIALIZABLE").await.unwrap();
    tx.execute("SAVEPOINT first").await.unwrap();
    shop.place(&mut tx, "rolled back").await;
    tx.execute("ROLLBACK TO first").await.unwrap();
    let run = shop.place(&mut tx, "a").await;
    run.send_once(&mut tx, "payment 1", Paid::Card { cents: 5 }).await.unwrap();
    assert_eq!(shop.count("saga.saga_runs").await, 0);
    let outcome = run.commit(tx).await.unwrap().outcome().await.unwrap();
    assert_eq!(outcome, RunOutcome::Completed("1, 0 lines, Card { cents: 5 }".to_owned()));
    for table in ["orders", "saga.saga_runs", "saga.saga_inbox"] {
        assert_eq!(shop.count(table).await, 1, "{table}");
    }
    assert_eq!(shop.count("saga.saga_pending_runs").await + shop.count("saga.saga_pending_items").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn open_transaction_blocks_no_run_and_fails_if_outdated() {
    let shop = Shop::open().await;
    let run = shop.waiting("a").await;
    let mut cancelling = shop.pool.begin().await.unwrap();
    let answer = shop.place(&mut cancelling, "a").await.cancel(&mut cancelling, "anna", "").await.unwrap();
    assert_eq!(answer, CancelResult::Accepted);
    let mut starting = shop.pool.begin().await.unwrap();
    shop.place(&mut starting, "b").await;

    run.send(Paid::Cash).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(_)));
    shop.waiting("b").await;

    for tx in [cancelling, starting] {
        assert!(is_serialization_failure(&tx.commit().await.unwrap_err()));
    }
    assert_eq!(shop.count("orders").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_transactions_with_one_key_get_one_run() {
    let shop = Shop::open().await;
    let (mut first, mut second) = (shop.pool.begin().await.unwrap(), shop.pool.begin().await.unwrap());
    let one = shop.place(&mut first, "a").await;
    let (other, ()) = tokio::join!(shop.place(&mut second, "a"), async {
        wait_until!(shop.count("pg_locks WHERE NOT granted").await > 0);
        first.commit().await.unwrap();
    });
    second.commit().await.unwrap();
    assert_eq!((other.id(), one.is_new(), other.is_new()), (one.id(), true, false));
}

/// The book's rule: repeat the transaction after `Unavailable`, or after `40001` or `40P01` from your own statements.
fn calls_for_a_repeat(error: &(dyn Error + 'static)) -> bool {
    let sqlstate = error.downcast_ref::<sqlx::Error>().and_then(|error| error.as_database_error()?.code());
    matches!(error.downcast_ref(), Some(ClientError::Store(StoreError::Unavailable(_))))
        || matches!(sqlstate.as_deref(), Some("40001" | "40P01"))
}

#[tokio::test(flavor = "multi_thread")]
async fn serializable_starts_succeed_under_the_books_retry_rule() {
    let shop = Shop::open().await;
    let begin = async || shop.pool.begin_with("BEGIN ISOLATION LEVEL SERIALIZABLE").await.unwrap();
    let place = async |mut tx: sqlx::PgTransaction<'_>, key: &str| -> Result<(), Box<dyn Error>> {
        let run = shop.engine.start(order(1, vec![])).key(key).in_transaction(&shop.store, &mut tx).await?;
        tx.execute("INSERT INTO orders VALUES (1)").await?;
        run.commit(tx).await?;
        Ok(())
    };

    // The snapshot of this transaction is older than the run with its key, and it has read what the other one writes.
    let mut outdated = begin().await;
    outdated.execute("SELECT count(*) FROM orders").await.unwrap();
    place(begin().await, "first").await.unwrap();
    let error = place(outdated, "first").await.unwrap_err();
    assert!(error.is::<ClientError>() && calls_for_a_repeat(&*error), "{error:?}");
    assert!(error.to_string().contains("roll back and repeat it") && error.to_string().contains("40001"), "{error}");

    let client = async |name: &str| {
        for number in 0..10 {
            while let Err(error) = place(begin().await, &format!("{name} {number}")).await {
                assert!(calls_for_a_repeat(&*error), "{error:?}");
            }
        }
    };
    tokio::join!(client("a"), client("b"), client("c"), client("d"));
    assert_eq!((shop.count("orders").await, shop.count("saga.saga_runs").await), (41, 41));
}

#[tokio::test(flavor = "multi_thread")]
async fn or_existing_reports_differences_and_keeps_the_transaction_usable() {
    let shop = Shop::open().await;
    let start = |number| shop.engine.start(order(number, vec![])).key("a").after(days(1)).or_existing();
    let (mut first, mut second) = (shop.pool.begin().await.unwrap(), shop.pool.begin().await.unwrap());
    let one = start(1).in_transaction(&shop.store, &mut first).await.unwrap();
    for (delay, differs) in [(1, false), (2, true)] {
        let pending = start(1).after(days(delay)).in_transaction(&shop.store, &mut first).await.unwrap();
        assert_eq!((pending.is_new(), pending.input_differs(), pending.start_time_differs()), (false, false, differs));
    }
    let (other, ()) = tokio::join!(start(2).in_transaction(&shop.store, &mut second), async {
        wait_until!(shop.count("pg_locks WHERE NOT granted").await > 0);
        first.commit().await.unwrap();
    });
    let keyless = shop.engine.start(order(1, vec![])).or_existing().in_transaction(&shop.store, &mut second).await;
    assert!(matches!(keyless, Err(ClientError::KeyRequired)), "{keyless:?}");
    second.execute("INSERT INTO orders VALUES (1)").await.unwrap();
    for run in [other.unwrap().commit(second).await.unwrap(), start(2).await.unwrap()] {
        assert_eq!((run.id(), run.input_differs(), run.start_time_differs()), (one.id(), true, false));
    }
    assert_eq!((shop.count("orders").await, shop.count("saga.saga_runs").await), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_without_a_transaction_or_to_another_database_is_refused() {
    let shop = Shop::open().await;
    let refusal = async |tx: &mut PgConnection| {
        shop.engine.start(order(1, vec![])).in_transaction(&shop.store, tx).await.unwrap_err().to_string()
    };
    assert!(refusal(&mut shop.pool.acquire().await.unwrap()).await.contains("no open transaction"));
    run_sql(&shop.cluster.url(), "CREATE DATABASE other").await;
    let other = PgPool::connect_with((*shop.pool.connect_options()).clone().database("other")).await.unwrap();
    assert!(refusal(&mut other.begin().await.unwrap()).await.contains("in the database of the store"));
}
