//! What the server does for claims and for those who wait, counted statement by statement by `pg_stat_statements`.

use crate::common::{append, claim, head_in, new_run, number, say};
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

async fn counting() -> Cluster {
    let cluster = Cluster::with(&["shared_preload_libraries=pg_stat_statements"]).unwrap();
    say(&cluster.url(), "CREATE EXTENSION pg_stat_statements").await;
    cluster
}

/// Runs that are due, and that nobody has.
fn due(many: usize) -> Vec<Write> {
    let key = |_| uuid::Uuid::new_v4().to_string();
    (0..many).map(|order| Write::Create(NewRun { claim: None, ..new_run(&key(order)) })).collect()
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

/// How many buffers the server looks at for a claim of a worker that has room for more than there is: the median of some.
async fn buffers(cluster: &Cluster, store: &PgStore) -> i64 {
    let mut all = Vec::new();
    for _ in 0..15 {
        store.commit(due(1)).await.unwrap();
        say(&cluster.url(), "SELECT pg_stat_statements_reset()").await;
        let claimed = claim(store, "w1", 9).await.unwrap();
        assert_eq!(claimed.len(), 1);
        let looked = "SELECT sum(shared_blks_hit + shared_blks_read)::bigint FROM pg_stat_statements
                      WHERE query LIKE '%SKIP LOCKED%'";
        all.push(number(&cluster.url(), looked).await);
        end(store, claimed).await;
    }
    all.sort_unstable();
    all[7]
}

/// A backup, or a transaction that somebody forgot, keeps the server from cleaning up: what claims have changed stays in the indexes.
#[tokio::test(flavor = "multi_thread")]
async fn a_claim_beside_an_old_snapshot_looks_at_no_more_than_before() {
    let cluster = counting().await;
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
    // What was written a moment ago is still looked for.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    let beside = buffers(&cluster, &store).await;
    assert!(beside < before * 2, "{beside} buffers for a claim, and {before} before the snapshot");
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
#[error("nobody said go")]
pub struct Forgotten;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Forgotten> {
    signal::<Go>(cx).within(days(1)).await.map(|Go| ()).ok_or(Forgotten)
}

/// As in another process than the worker's.
#[tokio::test(flavor = "multi_thread")]
async fn those_who_wait_for_runs_elsewhere_ask_together() {
    let cluster = counting().await;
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
    say(&cluster.url(), "SELECT pg_stat_statements_reset()").await;
    tokio::time::sleep(Duration::from_secs(4)).await;
    let asked = "SELECT coalesce(sum(calls), 0)::bigint FROM pg_stat_statements WHERE query LIKE '%saga_runs%'";
    let asked = number(&cluster.url(), asked).await;
    for run in &runs {
        run.send(Go).await.unwrap();
    }
    for outcome in waiting {
        assert_eq!(outcome.await.unwrap(), RunOutcome::Completed(()));
    }
    assert!(asked < 200, "100 waiters asked {asked} times in 4 seconds");
}
