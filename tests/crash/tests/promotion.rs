//! A manual failover of three servers under the load of three workers. `cargo xtask cluster` covers Patroni and the
//! other faults.

use saga_cluster::{Cluster, Proxy, Replicated, url_of};
use saga_crash::load::{Load, Verdict};
use saga_faults::{skip_unless, wait_until};
use saga_postgres::PgStore;
use std::path::Path;
use std::time::Duration;
use tokio::task::block_in_place;

async fn load(url: &str, replicated: bool, lease: Duration) -> Load {
    let (worker, store) = (Path::new(env!("CARGO_BIN_EXE_crash-worker")), PgStore::open(url).await.unwrap());
    let load = Load::start(worker, &store, url, replicated, lease).await.unwrap();
    wait_until!(load.acknowledged().unwrap().len() > 200);
    load
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failover_under_load_loses_no_entry_lease_or_attempt() {
    skip_unless!(Postgres);
    let mut cluster = Replicated::start().unwrap();
    let load = load(&cluster.url(), true, Duration::from_secs(60)).await;
    block_in_place(|| cluster.fail_over().unwrap());
    let Verdict { lost, recovery, violations, attempts_lost, taken_over, reviews, .. } =
        load.finish(100).await.unwrap();
    assert_eq!((lost, recovery, violations, attempts_lost, taken_over, reviews), (0, None, vec![], 0, 0, 0));
}

/// Shows that the test above is able to detect lost entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn asynchronous_failover_loses_entries_and_starts_a_recovery() {
    skip_unless!(Postgres);
    let mut primary = Cluster::start().unwrap();
    let standby = primary.standby().unwrap();
    let load = load(&url_of([primary.port(), standby.port()]), false, Duration::from_secs(2)).await;
    let link = Proxy::to(primary.port()).unwrap();
    link.refuse_connections(true);
    block_in_place(|| standby.set("primary_conninfo", &link.url()).unwrap());
    let before = load.acknowledged().unwrap().len();
    wait_until!(load.acknowledged().unwrap().len() > before + 100);
    block_in_place(|| primary.kill());
    block_in_place(|| standby.promote().unwrap());
    let verdict = load.finish(0).await.unwrap();
    assert!(verdict.lost > 0 && verdict.recovery.is_some(), "{verdict:?}");
}
