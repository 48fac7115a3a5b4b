//! PgBouncer between the store and its server: sessions are set up behind it as without it, or the store says why it cannot work there.

use crate::common::{self, append, claim, leased, new_run, say, worker, written};
use saga_cluster::{Bouncer, Cluster};
use saga_core::store::{NewRun, Store, StoreError, TransactionalStore, Write};
use saga_postgres::{PgOptions, PgStore, PgTransaction};
use sqlx::Executor;
use std::time::Duration;

/// What people add when PgBouncer refuses a client: it then drops these without a word.
const IGNORES: &str = "ignore_startup_parameters = extra_float_digits, options";

/// The server's defaults would end a commit that waits for a lock, and acknowledge it early.
async fn sessions_are_set_up(settings: &[&str]) {
    let cluster = Cluster::with(&["statement_timeout=100", "synchronous_commit=off"]).unwrap();
    let bouncer = Bouncer::before(&cluster, settings).unwrap();
    let store = PgStore::open(&bouncer.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
    let url = cluster.url();
    let holder = tokio::spawn(async move {
        let held =
            "SET statement_timeout = 0; BEGIN; UPDATE saga.saga_runs SET step = 'x'; SELECT pg_sleep(0.6); ROLLBACK";
        say(&url, held).await;
    });
    tokio::time::sleep(Duration::from_millis(200)).await;
    written(&store, Write::Append(append(run, 1))).await;
    assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 1);
    holder.await.unwrap();
    // What has its own connection: local steps, reads, claims, notifications.
    let mut step: PgTransaction = store.begin(common::LEASE).await.unwrap();
    step.execute("CREATE TABLE sold (sku text)").await.unwrap();
    store.finish(step, append(run, 2)).await.unwrap().unwrap();
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 3);
    let other = PgStore::open(&cluster.url()).await.unwrap();
    let heard = async {
        for order in 2.. {
            let heard = store.changed();
            written(&other, Write::Create(NewRun { claim: None, ..new_run(&format!("order-{order}")) })).await;
            if tokio::time::timeout(Duration::from_millis(500), heard).await.is_ok() {
                return;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(30), heard).await.expect("no notification arrives");
    assert!(!claim(&store, "w1", 9).await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn behind_a_pooler_of_sessions_the_store_works_as_without_it() {
    sessions_are_set_up(&["pool_mode = session"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pooler_that_ignores_startup_parameters_takes_no_time_limit_from_the_store() {
    sessions_are_set_up(&["pool_mode = session", IGNORES]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pooler_of_transactions_is_refused_by_name() {
    let cluster = Cluster::start().unwrap();
    for (mode, order) in [("transaction", "0"), ("transaction", "1"), ("statement", "0")] {
        let (mode, order) = (format!("pool_mode = {mode}"), format!("server_round_robin = {order}"));
        let bouncer = Bouncer::before(&cluster, &[&mode, &order, IGNORES]).unwrap();
        // Others have used it, so that it has connections to choose from.
        let others = (0..3).map(|_| {
            tokio::spawn({
                let url = bouncer.url();
                async move { say(&url, "SELECT pg_sleep(0.2)").await }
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
