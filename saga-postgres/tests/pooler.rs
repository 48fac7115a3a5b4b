//! The store behind PgBouncer: session pooling works, and other modes are refused with advice.

use crate::common::{self, append, claim, commit_one, leased_run, new_run, run_sql, worker};
use saga_cluster::{Bouncer, Cluster};
use saga_core::store::{NewRun, Store, StoreError, TransactionalStore, Write};
use saga_postgres::{PgOptions, PgStore, PgTransaction};
use saga_programs::skip_without;
use sqlx::Executor;
use std::time::Duration;

/// The usual workaround when PgBouncer rejects a client. PgBouncer then silently drops these parameters.
const IGNORES: &str = "ignore_startup_parameters = extra_float_digits, options";

/// The server's defaults would abort a commit that waits for a lock, and would commit asynchronously.
async fn sessions_are_set_up(settings: &[&str]) {
    let cluster = Cluster::with(&["statement_timeout=100", "synchronous_commit=off"]).unwrap();
    let bouncer = Bouncer::before(&cluster, settings).unwrap();
    let store = PgStore::open(&bouncer.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    let url = cluster.url();
    let holder = tokio::spawn(async move {
        let held =
            "SET statement_timeout = 0; BEGIN; UPDATE saga.saga_runs SET step = 'x'; SELECT pg_sleep(0.6); ROLLBACK";
        run_sql(&url, held).await;
    });
    tokio::time::sleep(Duration::from_millis(200)).await;
    commit_one(&store, Write::Append(append(run, 1))).await;
    assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 1);
    holder.await.unwrap();
    // Everything that uses another connection: transactional steps, reads, claims and notifications.
    let mut step: PgTransaction = store.begin(common::LEASE).await.unwrap();
    step.execute("CREATE TABLE sold (sku text)").await.unwrap();
    store.finish(step, append(run, 2)).await.unwrap().unwrap();
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 3);
    let other = PgStore::open(&cluster.url()).await.unwrap();
    let notified = async {
        for order in 2.. {
            let notified = store.changed();
            commit_one(&other, Write::Create(NewRun { claim: None, ..new_run(&format!("order-{order}")) })).await;
            if tokio::time::timeout(Duration::from_millis(500), notified).await.is_ok() {
                return;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(30), notified).await.expect("no notification arrives");
    assert!(!claim(&store, "w1", 9).await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn works_behind_a_session_pooler() {
    skip_without!(PgBouncer);
    sessions_are_set_up(&["pool_mode = session"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_survive_a_pooler_that_ignores_startup_parameters() {
    skip_without!(PgBouncer);
    sessions_are_set_up(&["pool_mode = session", IGNORES]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn transaction_pooler_is_refused_with_advice() {
    skip_without!(PgBouncer);
    let cluster = Cluster::start().unwrap();
    for (mode, order) in [("transaction", "0"), ("transaction", "1"), ("statement", "0")] {
        let (mode, order) = (format!("pool_mode = {mode}"), format!("server_round_robin = {order}"));
        let bouncer = Bouncer::before(&cluster, &[&mode, &order, IGNORES]).unwrap();
        // Warm up the pooler, so that it has several server connections to choose from.
        let others = (0..3).map(|_| {
            tokio::spawn({
                let url = bouncer.url();
                async move { run_sql(&url, "SELECT pg_sleep(0.2)").await }
            })
        });
        for other in others.collect::<Vec<_>>() {
            other.await.unwrap();
        }
        let error = PgOptions::url(&bouncer.url()).open().await.map(drop).unwrap_err();
        assert!(matches!(error, StoreError::Unsafe(_)), "{error}");
        assert!(error.to_string().contains("pool_mode = session"), "{error}");
    }
}
