//! The cost of sagas in WAL syncs, scans and index updates, as measured by the server's statistics.

use crate::common::{self, append, claim, commit_one, definition, leased_run, query_number, run_sql, signal, worker};
use saga_cluster::Cluster;
use saga_core::store::{Claim, Store, TenantLimits, Write};
use saga_core::{Engine, Failure, RunId, Saga, Settings, StepCx, StepError, saga, step};
use saga_postgres::PgStore;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("no")]
#[failure(refused)]
struct No;

#[step(compensable(undo = give_back), idempotent)]
async fn take(_cx: &StepCx, item: u64) -> Result<u64, No> {
    Ok(item)
}

async fn give_back(_cx: &StepCx, _item: u64, _output: Option<&u64>) -> Result<(), No> {
    Ok(())
}

#[step(irreversible, idempotent)]
async fn pay(_cx: &StepCx, item: u64) -> Result<u64, No> {
    Ok(item)
}

#[step(irreversible, retriable, idempotent)]
async fn notify(_cx: &StepCx, item: u64) -> Result<u64, No> {
    Ok(item)
}

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga, item: u64) -> Result<u64, StepError<No>> {
    take(cx, item).await?;
    pay(cx, item).await?;
    Ok(*notify(cx, item).await?)
}

/// Runs `total` sagas, `concurrency` at a time, and returns the number of WAL syncs per saga.
async fn syncs(cluster: &Cluster, engine: &Arc<Engine<()>>, total: u64, concurrency: usize) -> f64 {
    let count = "SELECT wal_sync FROM pg_stat_wal";
    // A session publishes its statistics at the end of a transaction, at most once a second. A pause and one more saga
    // flush them.
    let settled = async || {
        tokio::time::sleep(Duration::from_millis(1_500)).await;
        let _ = engine.start(order(0)).await.unwrap().outcome().await.unwrap();
        query_number(&cluster.url(), count).await
    };
    let before = settled().await;
    let permits = Arc::new(Semaphore::new(concurrency));
    let mut running = Vec::new();
    for item in 0..total {
        let permit = permits.clone().acquire_owned().await.unwrap();
        let engine = engine.clone();
        running.push(tokio::spawn(async move {
            let _ = engine.start(order(item)).await.unwrap().outcome().await.unwrap();
            drop(permit);
        }));
    }
    for run in running {
        run.await.unwrap();
    }
    (settled().await - before) as f64 / total as f64
}

#[tokio::test(flavor = "multi_thread")]
async fn three_steps_take_four_commits_which_concurrent_sagas_share() {
    let cluster = Cluster::with(&["autovacuum=off", "checkpoint_timeout=1h", "wal_writer_delay=10s"]).unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    // Renewals and polls commit too, and a slow disk would add more of them to the count.
    let mut settings = Settings::default();
    [settings.lease, settings.renew, settings.poll] = [60, 10, 10].map(Duration::from_mins);
    let builder = Engine::builder(Arc::new(store), ()).saga::<order>().settings(settings);
    let engine = Arc::new(builder.start().await.unwrap());
    let alone = syncs(&cluster, &engine, 200, 1).await;
    // Writes are grouped during a sync. Make each one take at least 20 ms, however fast the disk is.
    for change in
        ["ALTER SYSTEM SET commit_delay = 20000", "ALTER SYSTEM SET commit_siblings = 0", "SELECT pg_reload_conf()"]
    {
        run_sql(&cluster.url(), change).await;
    }
    let together = syncs(&cluster, &engine, 2_000, 128).await;
    // The lower bounds check that syncs are counted at all.
    assert!((3.9..=4.2).contains(&alone), "{alone} syncs for a saga alone");
    assert!((0.02..=0.15).contains(&together), "{together} syncs for a saga among 128");
}

/// Creates twenty leased runs.
async fn twenty_runs(store: &PgStore) -> Vec<RunId> {
    let mut runs = Vec::new();
    for order in 0..20 {
        runs.push(leased_run(store, &format!("order-{order}")).await);
    }
    runs
}

/// A plan cached while a table was small would scan the whole table on every commit, forever.
#[tokio::test(flavor = "multi_thread")]
async fn no_sequential_scans_after_the_tables_grow() {
    let cluster = Cluster::with(&["autovacuum=off"]).unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    let runs = twenty_runs(&store).await;
    let use_all = async |length: u64| {
        for run in &runs {
            commit_one(&store, Write::Append(append(*run, length))).await;
            commit_one(&store, signal(*run)).await;
            assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 20);
            assert!(claim(&store, "w1", 9).await.unwrap().is_empty());
            assert_eq!(store.run(*run).await.unwrap().unwrap().length, length + 1);
            assert_eq!(store.journal(*run, 0, 9).await.unwrap().len() as u64, length + 1);
        }
    };
    use_all(1).await;
    // The statistics of a new database: few runs, with many entries each.
    let long = "
        INSERT INTO saga.saga_journal (run, sequence, at, kind, body)
        SELECT run, n, updated, 'kept', '{}' FROM saga.saga_runs, generate_series(100, 200) n; ANALYZE;
        DELETE FROM saga.saga_journal WHERE sequence >= 100";
    run_sql(&url, long).await;
    let fingerprint = definition().fingerprint;
    let history = format!("
        INSERT INTO saga.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, past_pivot, length,
                                    inbox_last, fence, claims, created, updated)
        SELECT ('00000000-0000-7000-8000-' || lpad(to_hex(n), 12, '0'))::uuid, '', 'old-' || n, 'approval', 1, '{fingerprint}', 'd', 'me', 'completed', true, 1, 0, 1, 0,
               clock_timestamp(), clock_timestamp() FROM generate_series(1, 30000) n;
        INSERT INTO saga.saga_journal (run, sequence, at, kind, body)
        SELECT run, 1, created, 'ended', '{{}}' FROM saga.saga_runs WHERE state = 'completed';
        INSERT INTO saga.saga_inbox (run, number, at, kind, body, sent_by, note)
        SELECT run, 1, created, 'cancel', '{{}}', 'anna', '' FROM saga.saga_runs WHERE state = 'completed'");
    run_sql(&url, &history).await;
    let scans = async || {
        // Each connection publishes its statistics on its next use, once a second has passed.
        tokio::time::sleep(Duration::from_millis(1_500)).await;
        store.run(runs[0]).await.unwrap();
        store.journals(runs.clone(), 1).await.unwrap();
        store.renew(&worker(), common::LEASE).await.unwrap();
        claim(&store, "w1", 1).await.unwrap();
        commit_one(&store, signal(runs[0])).await;
        let sql = "SELECT coalesce(sum(seq_scan), 0)::bigint FROM pg_stat_user_tables WHERE schemaname = 'saga'
                     AND relname IN ('saga_runs', 'saga_journal', 'saga_inbox')";
        query_number(&url, sql).await
    };
    let old = (1..=1_000).map(|n| format!("00000000-0000-7000-8000-{n:012x}").parse().unwrap()).collect();
    let before = scans().await;
    use_all(2).await;
    // Read many old journals at once, as a worker does after a restart.
    assert_eq!(store.journals(old, 64).await.unwrap().concat().len(), 1_000);
    assert_eq!(scans().await - before, 0);
}

/// An append must change no indexed column. Updating every index would cost more than the rest of the commit.
#[tokio::test(flavor = "multi_thread")]
async fn appends_are_hot_updates() {
    let cluster = Cluster::with(&["autovacuum=off"]).unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    let runs = twenty_runs(&store).await;
    for length in 1..=5 {
        for run in &runs {
            commit_one(&store, Write::Append(append(*run, length))).await;
        }
    }
    // A session publishes its statistics at most once a second, when it is used.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    commit_one(&store, Write::Append(append(runs[0], 6))).await;
    let hot_updates =
        "SELECT n_tup_hot_upd FROM pg_stat_user_tables WHERE schemaname = 'saga' AND relname = 'saga_runs'";
    let hot_updates = query_number(&url, hot_updates).await;
    assert!(hot_updates >= 90, "{hot_updates} of 100 updates were HOT");
}

/// One tenant has a backlog, others have sleeping runs, and one has a run that just became due. A claim finds that run.
/// Only the first claim reads the backlog, and none locks it.
#[tokio::test(flavor = "multi_thread")]
async fn only_the_first_claim_reads_a_backlog() {
    let cluster = Cluster::with(&["autovacuum=off"]).unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    let fingerprint = definition().fingerprint;
    let runs = |tenant: &str, total: u32, due: &str| {
        format!("
            INSERT INTO saga.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, past_pivot, length,
                                        inbox_last, fence, claims, due, created, updated)
            SELECT gen_random_uuid(), {tenant}, 'key-' || n, 'approval', 1, '{fingerprint}', 'd', 'me', 'running', false, 1, 0, 0, 0,
                   clock_timestamp() + {due}, clock_timestamp(), clock_timestamp() FROM generate_series(1, {total}) n")
    };
    run_sql(&url, &runs("'flood'", 30_000, "- interval '1 hour'")).await;
    run_sql(&url, &runs("'sleeps-' || n", 200, "interval '1 hour'")).await;
    run_sql(&url, &runs("'late'", 1, "- interval '1 second'")).await;
    let read = "SELECT coalesce(sum(seq_tup_read + coalesce(idx_tup_fetch, 0)), 0)::bigint FROM pg_stat_user_tables
                WHERE schemaname = 'saga' AND relname = 'saga_runs'";
    let settled = async || {
        tokio::time::sleep(Duration::from_millis(1_500)).await;
        claim(&store, "w1", 0).await.unwrap();
        query_number(&url, read).await
    };
    let claims = [
        (TenantLimits::none(), "", 32_000),
        (TenantLimits::none(), "", 2_000),
        (TenantLimits::each(50), "ANALYZE saga.saga_runs", 2_000),
    ];
    for (limits, statistics, most) in claims {
        run_sql(&url, statistics).await;
        run_sql(&url, "UPDATE saga.saga_runs SET worker = NULL, due = clock_timestamp() - interval '1 second' WHERE tenant = 'late'").await;
        let before = settled().await;
        let claim = Claim::new(worker(), common::LEASE, 4, vec![definition()]);
        let claimed = store.claim(Claim { after: "flood".to_owned(), limits, ..claim }).await.unwrap();
        let tenants: Vec<&str> = claimed.iter().map(|claimed| claimed.row.tenant.as_str()).collect();
        assert_eq!(tenants, ["late", "flood", "flood", "flood"]);
        let read = settled().await - before;
        assert!((4..most).contains(&read), "{read} rows were read");
    }
}
