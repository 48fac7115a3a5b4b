//! Connections that stop responding without being closed. Both the store and the server time them out.

use crate::common::{LEASE, append, claim, commit_one, leased_run, new_run, signal, worker};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::store::{NewRun, Store, TransactionalStore, Write};
use saga_faults::wait_until;
use saga_postgres::{PgOptions, PgStore, PgTransaction};
use sqlx::Executor;
use sqlx::postgres::PgPoolOptions;
use std::time::Duration;

/// Long enough for a server on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Fails the test if the future hangs.
async fn eventually<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(90), future).await.expect("still waiting for an unresponsive connection")
}

/// Enforces a limit from the book, with three extra seconds for a busy machine.
async fn within_seconds<T>(seconds: u64, future: impl Future<Output = T>) -> T {
    let answer = tokio::time::timeout(Duration::from_secs(seconds + 3), future).await;
    answer.unwrap_or_else(|_| panic!("a vanished worker holds its locks for more than {seconds} s"))
}

#[tokio::test(flavor = "multi_thread")]
async fn every_unresponsive_connection_is_replaced() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgOptions::url(&proxy.url()).request_timeout(TIMEOUT).open().await.unwrap();
    let run = leased_run(&store, "order-1").await;
    for length in 1..3 {
        let other = Write::Create(NewRun { claim: None, ..new_run(&format!("order-{}", length + 1)) });
        let all = async {
            tokio::join!(
                async { commit_one(&store, Write::Append(append(run, length))).await },
                async { claim(&store, "w1", 9).await.unwrap() },
                async { store.renew(&worker(), LEASE).await.unwrap() },
                async { store.run(run).await.unwrap() },
            )
        };
        let (_, _, leases, _) = eventually(all).await;
        assert_eq!(leases.len(), 1);
        // Every kind of request has an open connection now.
        proxy.fall_silent();
        eventually(commit_one(&store, other)).await;
    }
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 3);
}

/// The pool is small, so an unresponsive connection must not keep its slot.
#[tokio::test(flavor = "multi_thread")]
async fn unresponsive_connection_frees_its_pool_slot() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let pool = PgPoolOptions::new().max_connections(1).acquire_timeout(TIMEOUT * 4);
    let pool = pool.connect(&proxy.url()).await.unwrap();
    let store = PgOptions::pool(pool).request_timeout(TIMEOUT).open().await.unwrap();
    let run = leased_run(&store, "order-1").await;
    let mut step: PgTransaction = store.begin(LEASE).await.unwrap();
    proxy.fall_silent();
    // Cancel the statement, as the engine does with a step that times out.
    tokio::time::timeout(Duration::from_millis(200), step.execute("SELECT 1")).await.unwrap_err();
    drop(step);
    assert_eq!(eventually(store.run(run)).await.unwrap().unwrap().length, 1);
    let step: PgTransaction = store.begin(LEASE).await.unwrap();
    proxy.fall_silent();
    eventually(store.finish(step, append(run, 1))).await.unwrap_err();
    let _step: PgTransaction = eventually(store.begin(LEASE)).await.unwrap();
    assert_eq!(eventually(store.run(run)).await.unwrap().unwrap().length, 1);
}

/// A worker's machine vanishes between two statements, which leaves its transaction open on the server.
#[tokio::test(flavor = "multi_thread")]
async fn worker_lost_during_a_commit_blocks_others_only_briefly() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let proxied = PgOptions::url(&proxy.url()).request_timeout(TIMEOUT).open().await.unwrap();
    let direct = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased_run(&direct, "order-1").await;
    proxy.cut_at("COMMIT\0", Cut::Silence);
    let vanished = tokio::spawn(async move { commit_one(&proxied, signal(run)).await });
    wait_until!(proxy.cuts() > 0);
    within_seconds(5, commit_one(&direct, signal(run))).await;
    eventually(vanished).await.unwrap();
    assert_eq!(direct.run(run).await.unwrap().unwrap().inbox_last, 2, "the lost commit is applied once");
}

/// A worker vanishes during a transactional step. Its locks last for the step's timeout plus ten seconds for the
/// commit.
#[tokio::test(flavor = "multi_thread")]
async fn lost_step_releases_its_locks_ten_seconds_after_its_timeout() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let proxied = PgStore::open(&proxy.url()).await.unwrap();
    let direct = PgStore::open(&cluster.url()).await.unwrap();
    let mut vanished: PgTransaction = proxied.begin(Duration::from_secs(1)).await.unwrap();
    vanished.publish("kitchen", "table 1", "soup").await.unwrap();
    proxy.fall_silent();
    let mut step: PgTransaction = direct.begin(LEASE).await.unwrap();
    within_seconds(1 + 10, step.publish("kitchen", "table 1", "fish")).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn listener_recovers_from_an_unresponsive_connection() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let proxied = PgOptions::url(&proxy.url()).request_timeout(TIMEOUT).open().await.unwrap();
    let direct = PgStore::open(&cluster.url()).await.unwrap();
    for round in ["before", "after"] {
        for order in 0.. {
            let notified = proxied.changed();
            commit_one(&direct, Write::Create(NewRun { claim: None, ..new_run(&format!("{round}-{order}")) })).await;
            if tokio::time::timeout(Duration::from_millis(500), notified).await.is_ok() {
                break;
            }
            assert!(order < 60, "no notification arrives {round} the outage");
        }
        proxy.fall_silent();
        // Let the notifications that are already in flight arrive.
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}
