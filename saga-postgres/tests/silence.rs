//! A server, or the way to it, that vanishes without a word: no connection is closed, and none answers any more. The store gives each of them up by
//! itself, and so does the server.

use crate::common::{LEASE, append, claim, leased, new_run, signal, worker, written};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::store::{NewRun, Store, TransactionalStore, Write};
use saga_faults::wait_until;
use saga_postgres::{PgOptions, PgStore, PgTransaction};
use sqlx::Executor;
use sqlx::postgres::PgPoolOptions;
use std::time::Duration;

/// Long enough for a server on a busy machine.
const WITHIN: Duration = Duration::from_secs(2);

/// Whoever waits for so long waits for ever.
async fn in_the_end<T>(what: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(90), what).await.expect("somebody waits for a connection that is silent")
}

/// The book promises so many seconds. A busy machine gets three more.
async fn after_at_most<T>(seconds: u64, what: impl Future<Output = T>) -> T {
    let answer = tokio::time::timeout(Duration::from_secs(seconds + 3), what).await;
    answer.unwrap_or_else(|_| panic!("a vanished worker holds its locks for more than {seconds} s"))
}

#[tokio::test(flavor = "multi_thread")]
async fn every_connection_that_fell_silent_is_given_up() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgOptions::url(&proxy.url()).answer_within(WITHIN).open().await.unwrap();
    let run = leased(&store, "order-1").await;
    for length in 1..3 {
        let other = Write::Create(NewRun { claim: None, ..new_run(&format!("order-{}", length + 1)) });
        let all = async {
            tokio::join!(
                async { written(&store, Write::Append(append(run, length))).await },
                async { claim(&store, "w1", 9).await.unwrap() },
                async { store.renew(&worker(), LEASE).await.unwrap() },
                async { store.run(run).await.unwrap() },
            )
        };
        let (_, _, leases, _) = in_the_end(all).await;
        assert_eq!(leases.len(), 1);
        // Each of them has an open connection now.
        proxy.fall_silent();
        in_the_end(written(&store, other)).await;
    }
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 3);
}

/// A pool has few connections: one that is silent must not keep the place of one that would answer.
#[tokio::test(flavor = "multi_thread")]
async fn a_silent_connection_keeps_no_place_in_the_pool() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let pool = PgPoolOptions::new().max_connections(1).acquire_timeout(WITHIN * 4);
    let pool = pool.connect(&proxy.url()).await.unwrap();
    let store = PgOptions::pool(pool).answer_within(WITHIN).open().await.unwrap();
    let run = leased(&store, "order-1").await;
    let mut step: PgTransaction = store.begin(LEASE).await.unwrap();
    proxy.fall_silent();
    // As the engine does with a step that takes too long.
    tokio::time::timeout(Duration::from_millis(200), step.execute("SELECT 1")).await.unwrap_err();
    drop(step);
    assert_eq!(in_the_end(store.run(run)).await.unwrap().unwrap().length, 1);
    let step: PgTransaction = store.begin(LEASE).await.unwrap();
    proxy.fall_silent();
    in_the_end(store.finish(step, append(run, 1))).await.unwrap_err();
    assert_eq!(in_the_end(store.run(run)).await.unwrap().unwrap().length, 1);
}

/// A worker's machine vanishes between two statements, and the server has its transaction open: nobody says that it ended.
#[tokio::test(flavor = "multi_thread")]
async fn whoever_vanished_in_the_middle_of_a_commit_holds_up_the_others_for_seconds_only() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let far = PgOptions::url(&proxy.url()).answer_within(WITHIN).open().await.unwrap();
    let near = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased(&near, "order-1").await;
    proxy.cut_at("COMMIT\0", Cut::Silence);
    let vanished = tokio::spawn(async move { written(&far, signal(run)).await });
    wait_until!(proxy.cuts() > 0);
    after_at_most(5, written(&near, signal(run))).await;
    in_the_end(vanished).await.unwrap();
    assert_eq!(near.run(run).await.unwrap().unwrap().inbox_last, 2, "the commit that never arrived is done once");
}

/// The same of a worker in the middle of a local step: others wait for what it locked for as long as the step could have taken,
/// and the ten seconds that its commit may take.
#[tokio::test(flavor = "multi_thread")]
async fn whoever_vanished_in_the_middle_of_a_step_holds_up_the_others_ten_seconds_beyond_its_limit() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let far = PgStore::open(&proxy.url()).await.unwrap();
    let near = PgStore::open(&cluster.url()).await.unwrap();
    let mut vanished: PgTransaction = far.begin(Duration::from_secs(1)).await.unwrap();
    vanished.publish("kitchen", "table 1", "soup").await.unwrap();
    proxy.fall_silent();
    let mut step: PgTransaction = near.begin(LEASE).await.unwrap();
    after_at_most(1 + 10, step.publish("kitchen", "table 1", "fish")).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_listens_to_a_silent_connection_hears_again_of_runs_that_others_start() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let far = PgOptions::url(&proxy.url()).answer_within(WITHIN).open().await.unwrap();
    let near = PgStore::open(&cluster.url()).await.unwrap();
    for round in ["before", "after"] {
        for order in 0.. {
            let heard = far.changed();
            written(&near, Write::Create(NewRun { claim: None, ..new_run(&format!("{round}-{order}")) })).await;
            if tokio::time::timeout(Duration::from_millis(500), heard).await.is_ok() {
                break;
            }
            assert!(order < 60, "nothing is heard {round} the silence");
        }
        proxy.fall_silent();
        // What is on its way here was said before.
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}
