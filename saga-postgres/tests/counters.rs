//! What a saga costs the server, counted by the server itself: the design promises commits, and group commit.

use crate::common::{self, append, claim, definition, leased, number, say, signal, worker, written};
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
async fn take(_cx: &StepCx, what: u64) -> Result<u64, No> {
    Ok(what)
}

async fn give_back(_cx: &StepCx, _what: u64, _made: Option<&u64>) -> Result<(), No> {
    Ok(())
}

#[step(irreversible, idempotent)]
async fn pay(_cx: &StepCx, what: u64) -> Result<u64, No> {
    Ok(what)
}

#[step(irreversible, retriable, idempotent)]
async fn tell(_cx: &StepCx, what: u64) -> Result<u64, No> {
    Ok(what)
}

#[saga(version = 1, owner = "me")]
async fn order(cx: &mut Saga, what: u64) -> Result<u64, StepError<No>> {
    take(cx, what).await?;
    pay(cx, what).await?;
    Ok(*tell(cx, what).await?)
}

/// How many times the server waited for its disk for each of `many` sagas, `at_once` of them at the same time.
async fn syncs(cluster: &Cluster, engine: &Arc<Engine<()>>, many: u64, at_once: usize) -> f64 {
    let count = "SELECT wal_sync FROM pg_stat_wal";
    // A session publishes its counters when a transaction ends, about once a second: after a pause, one more saga makes it do so.
    let settled = async || {
        tokio::time::sleep(Duration::from_millis(1_500)).await;
        let _ = engine.start(order(0)).await.unwrap().outcome().await.unwrap();
        number(&cluster.url(), count).await
    };
    let before = settled().await;
    let places = Arc::new(Semaphore::new(at_once));
    let mut running = Vec::new();
    for what in 0..many {
        let place = places.clone().acquire_owned().await.unwrap();
        let engine = engine.clone();
        running.push(tokio::spawn(async move {
            let _ = engine.start(order(what)).await.unwrap().outcome().await.unwrap();
            drop(place);
        }));
    }
    for run in running {
        run.await.unwrap();
    }
    (settled().await - before) as f64 / many as f64
}

#[tokio::test(flavor = "multi_thread")]
async fn a_saga_of_three_steps_is_four_commits_and_many_share_theirs() {
    let cluster = Cluster::with(&["autovacuum=off", "checkpoint_timeout=1h", "wal_writer_delay=10s"]).unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    // Renewals and polls commit too, and the slower the disk is, the more of them would be counted.
    let mut settings = Settings::default();
    [settings.lease, settings.renew, settings.poll] = [60, 10, 10].map(Duration::from_mins);
    let builder = Engine::builder(Arc::new(store), ()).saga::<order>().settings(settings);
    let engine = Arc::new(builder.start().await.unwrap());
    let alone = syncs(&cluster, &engine, 200, 1).await;
    // Writes gather while a sync lasts. From here on it lasts at least 20 ms, however fast the disk is.
    for change in
        ["ALTER SYSTEM SET commit_delay = 20000", "ALTER SYSTEM SET commit_siblings = 0", "SELECT pg_reload_conf()"]
    {
        say(&cluster.url(), change).await;
    }
    let together = syncs(&cluster, &engine, 2_000, 128).await;
    // Fewer than its commits would say that they are not counted.
    assert!((3.9..=4.2).contains(&alone), "{alone} syncs for a saga alone");
    assert!((0.02..=0.15).contains(&together), "{together} syncs for a saga among 128");
}

/// Runs that the worker of these tests holds.
async fn twenty(store: &PgStore) -> Vec<RunId> {
    let mut runs = Vec::new();
    for order in 0..20 {
        runs.push(leased(store, &format!("order-{order}")).await);
    }
    runs
}

/// A plan that was made while a table was small must not be kept: it would read the whole table for every commit, for ever.
#[tokio::test(flavor = "multi_thread")]
async fn no_table_is_read_whole_however_large_it_has_grown() {
    let cluster = Cluster::with(&["autovacuum=off"]).unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    let runs = twenty(&store).await;
    let use_all = async |length: u64| {
        for run in &runs {
            written(&store, Write::Append(append(*run, length))).await;
            written(&store, signal(*run)).await;
            assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 20);
            assert!(claim(&store, "w1", 9).await.unwrap().is_empty());
            assert_eq!(store.run(*run).await.unwrap().unwrap().length, length + 1);
            assert_eq!(store.journal(*run, 0, 9).await.unwrap().len() as u64, length + 1);
        }
    };
    use_all(1).await;
    // What the server knows of a young database: few runs, with many entries each.
    let long = "
        INSERT INTO saga.saga_journal (run, sequence, at, kind, body)
        SELECT run, n, updated, 'kept', '{}' FROM saga.saga_runs, generate_series(100, 200) n; ANALYZE;
        DELETE FROM saga.saga_journal WHERE sequence >= 100";
    say(&url, long).await;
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
    say(&url, &history).await;
    let scans = async || {
        // Each connection tells what it did a second ago with the next thing that it does.
        tokio::time::sleep(Duration::from_millis(1_500)).await;
        store.run(runs[0]).await.unwrap();
        store.journals(runs.clone(), 1).await.unwrap();
        store.renew(&worker(), common::LEASE).await.unwrap();
        claim(&store, "w1", 1).await.unwrap();
        written(&store, signal(runs[0])).await;
        let whole = "SELECT coalesce(sum(seq_scan), 0)::bigint FROM pg_stat_user_tables WHERE schemaname = 'saga'
                     AND relname IN ('saga_runs', 'saga_journal', 'saga_inbox')";
        number(&url, whole).await
    };
    let old = (1..=1_000).map(|n| format!("00000000-0000-7000-8000-{n:012x}").parse().unwrap()).collect();
    let before = scans().await;
    use_all(2).await;
    // As after a restart.
    assert_eq!(store.journals(old, 64).await.unwrap().concat().len(), 1_000);
    assert_eq!(scans().await - before, 0);
}

/// While a run goes on, nothing that an index names changes: each commit would write to all of them, which costs more than the rest of it.
#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_goes_on_is_written_to_beside_its_indexes() {
    let cluster = Cluster::with(&["autovacuum=off"]).unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    let runs = twenty(&store).await;
    for length in 1..=5 {
        for run in &runs {
            written(&store, Write::Append(append(*run, length))).await;
        }
    }
    // The server counts once a second, when a session has something to do.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    written(&store, Write::Append(append(runs[0], 6))).await;
    let beside = "SELECT n_tup_hot_upd FROM pg_stat_user_tables WHERE schemaname = 'saga' AND relname = 'saga_runs'";
    let beside = number(&url, beside).await;
    assert!(beside >= 90, "{beside} of 100 updates left the indexes alone");
}

/// A backlog of one tenant, other tenants whose runs rest, and one that is due since a moment: a claim finds that one, and neither reads nor
/// locks the backlog.
#[tokio::test(flavor = "multi_thread")]
async fn a_claim_beside_a_backlog_reads_little_more_than_it_takes() {
    let cluster = Cluster::with(&["autovacuum=off"]).unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    let fingerprint = definition().fingerprint;
    let runs = |tenant: &str, many: u32, due: &str| {
        format!("
            INSERT INTO saga.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, past_pivot, length,
                                        inbox_last, fence, claims, due, created, updated)
            SELECT gen_random_uuid(), {tenant}, 'key-' || n, 'approval', 1, '{fingerprint}', 'd', 'me', 'running', false, 1, 0, 0, 0,
                   clock_timestamp() + {due}, clock_timestamp(), clock_timestamp() FROM generate_series(1, {many}) n")
    };
    say(&url, &runs("'flood'", 30_000, "- interval '1 hour'")).await;
    say(&url, &runs("'rests-' || n", 200, "interval '1 hour'")).await;
    say(&url, &runs("'late'", 1, "- interval '1 second'")).await;
    let read = "SELECT coalesce(sum(seq_tup_read + coalesce(idx_tup_fetch, 0)), 0)::bigint FROM pg_stat_user_tables
                WHERE schemaname = 'saga' AND relname = 'saga_runs'";
    let settled = async || {
        tokio::time::sleep(Duration::from_millis(1_500)).await;
        claim(&store, "w1", 0).await.unwrap();
        number(&url, read).await
    };
    for (limits, statistics) in [(TenantLimits::none(), ""), (TenantLimits::each(50), "ANALYZE saga.saga_runs")] {
        say(&url, statistics).await;
        say(&url, "UPDATE saga.saga_runs SET worker = NULL, due = clock_timestamp() - interval '1 second' WHERE tenant = 'late'").await;
        let before = settled().await;
        let claim = Claim::new(worker(), common::LEASE, 4, vec![definition()]);
        let claimed = store.claim(Claim { after: "flood".to_owned(), limits, ..claim }).await.unwrap();
        let tenants: Vec<&str> = claimed.iter().map(|claimed| claimed.row.tenant.as_str()).collect();
        assert_eq!(tenants, ["late", "flood", "flood", "flood"]);
        let read = settled().await - before;
        assert!((4..2_000).contains(&read), "{read} rows were read");
    }
}
