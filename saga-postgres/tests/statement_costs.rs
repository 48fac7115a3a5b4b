//! The cost of claims and of waiting clients, as measured by `pg_stat_statements`.

use crate::common::{append, claim, head_in, new_run, query_number, run_sql};
use saga_cluster::Cluster;
use saga_core::decide::State;
use saga_core::store::{Append, NewRun, Store, Write};
use saga_core::time::days;
use saga_core::{Client, Engine, RunOutcome, Saga, Settings, Signal, saga, signal};
use saga_postgres::PgStore;
use serde::{Deserialize, Serialize};
use sqlx::{Connection, Executor, PgConnection};
use std::sync::Arc;
use std::time::Duration;

async fn cluster_with_statistics() -> Cluster {
    let cluster = Cluster::with(&["shared_preload_libraries=pg_stat_statements"]).unwrap();
    run_sql(&cluster.url(), "CREATE EXTENSION pg_stat_statements").await;
    cluster
}

/// Returns writes that create due, unleased runs.
fn due(count: usize) -> Vec<Write> {
    let key = |_| uuid::Uuid::new_v4().to_string();
    (0..count).map(|order| Write::Create(NewRun { claim: None, ..new_run(&key(order)) })).collect()
}

async fn end(store: &PgStore, claimed: Vec<saga_core::store::Claimed>) {
    let ended = |row: &saga_core::store::RunRow| Append {
        fence: row.fence,
        head: head_in(State::Completed),
        ..append(row.run, row.length)
    };
    let writes = claimed.iter().map(|claimed| Write::Append(ended(&claimed.row))).collect();
    assert!(store.commit(writes).await.unwrap().iter().all(Result::is_ok));
}

/// Returns the median number of buffers that a claim touches when it asks for more runs than are due.
async fn buffers(cluster: &Cluster, store: &PgStore) -> i64 {
    let mut all = Vec::new();
    for _ in 0..15 {
        store.commit(due(1)).await.unwrap();
        run_sql(&cluster.url(), "SELECT pg_stat_statements_reset()").await;
        let claimed = claim(store, "w1", 9).await.unwrap();
        assert_eq!(claimed.len(), 1);
        let sql = "SELECT sum(shared_blks_hit + shared_blks_read)::bigint FROM pg_stat_statements
                      WHERE query LIKE '%SKIP LOCKED%'";
        all.push(query_number(&cluster.url(), sql).await);
        end(store, claimed).await;
    }
    all.sort_unstable();
    all[7]
}

/// A backup or a forgotten transaction blocks vacuuming, so the dead entries of claimed runs stay in the indexes.
#[tokio::test(flavor = "multi_thread")]
async fn old_snapshot_does_not_slow_down_claims() {
    let cluster = cluster_with_statistics().await;
    let store = PgStore::open(&cluster.url()).await.unwrap();
    buffers(&cluster, &store).await;
    let before = buffers(&cluster, &store).await;
    let mut old = PgConnection::connect(&cluster.url()).await.unwrap();
    old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM saga.saga_runs").await.unwrap();
    for _ in 0..20 {
        store.commit(due(200)).await.unwrap();
        let claimed = claim(&store, "w1", 200).await.unwrap();
        assert_eq!(claimed.len(), 200);
        end(&store, claimed).await;
    }
    // Wait until these runs are outside the cursor's lookback.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    let with_snapshot = buffers(&cluster, &store).await;
    assert!(with_snapshot < before * 2, "{with_snapshot} buffers for a claim, and {before} before the snapshot");
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
#[error("nobody said go")]
pub struct Forgotten;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), Forgotten> {
    signal::<Go>(cx).within(days(1)).await.map(|Go| ()).ok_or(Forgotten)
}

/// The client has its own store, as it would in another process.
#[tokio::test(flavor = "multi_thread")]
async fn waiting_clients_share_one_poll() {
    let cluster = cluster_with_statistics().await;
    let mut settings = Settings::default();
    settings.poll = Duration::from_secs(3_600);
    let store = Arc::new(PgStore::open(&cluster.url()).await.unwrap());
    let _worker: Engine = Engine::builder(store, ()).settings(settings).saga::<order>().start().await.unwrap();
    let client = Client::new(Arc::new(PgStore::open(&cluster.url()).await.unwrap()));
    let mut waiting = Vec::new();
    let mut runs = Vec::new();
    for _ in 0..100 {
        let run = client.start(order()).await.unwrap();
        waiting.push(tokio::spawn({
            let run = run.clone();
            async move { run.outcome().await.unwrap() }
        }));
        runs.push(run);
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    run_sql(&cluster.url(), "SELECT pg_stat_statements_reset()").await;
    tokio::time::sleep(Duration::from_secs(4)).await;
    let queries = "SELECT coalesce(sum(calls), 0)::bigint FROM pg_stat_statements WHERE query LIKE '%saga_runs%'";
    let queries = query_number(&cluster.url(), queries).await;
    for run in &runs {
        run.send(Go).await.unwrap();
    }
    for outcome in waiting {
        assert_eq!(outcome.await.unwrap(), RunOutcome::Completed(()));
    }
    assert!(queries < 200, "100 waiters made {queries} queries in 4 seconds");
}
