//! Slow migrations, and upgrades from each released schema while its workers write.

use crate::common::{leased_run, query_number, run_sql};
use saga_cluster::{Cluster, Proxy};
use saga_faults::wait_until;
use saga_postgres::{PgOptions, PgStore};
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::{Duration, Instant};

/// Creates the schema up to this migration, with ten journal entries per run. The sequence `builds` counts the index
/// builds on the journal (after migration 10, on the runs), and each one takes `delay` seconds longer.
async fn old_store(url: &str, migration: u32, entries: u32, delay: f32) {
    let script = PgStore::migrations("saga").unwrap();
    let last = script.find(&format!("(number, name) VALUES ({migration}, ")).unwrap();
    run_sql(url, &script[..last + script[last..].find(';').unwrap()]).await;
    let fill = format!(
        r#"INSERT INTO saga.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, past_pivot, length, inbox_last, fence,
                                       claims, created, updated)
           SELECT gen_random_uuid(), '', n, 'order', 1, '0123456789abcdef', '', 'shop', CASE WHEN n <= 100 THEN 'running' ELSE 'completed' END, false,
                  10, 0, 1, 0, now(), now()
           FROM generate_series(1, {entries} / 10) n;
           INSERT INTO saga.saga_journal
           SELECT run, n, now(), 'step_done', n, 'charge', convert_to(format('{{"step_done":{{"call":%s,"output":"%s"}}}}', n, repeat(run::text, 4)), 'UTF8')
           FROM saga.saga_runs, generate_series(1, 10) n ORDER BY run, n;
           ANALYZE saga.saga_runs, saga.saga_journal;
           CREATE SEQUENCE builds;
           CREATE FUNCTION slow() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
               PERFORM nextval('public.builds'), pg_sleep({delay}) FROM pg_event_trigger_ddl_commands() WHERE object_identity LIKE 'saga.saga_journal_%'
                   OR {migration} = 10 AND object_identity = 'saga.saga_runs_outcomes';
           END $$;
           CREATE EVENT TRIGGER slow ON ddl_command_end WHEN TAG IN ('CREATE INDEX') EXECUTE FUNCTION slow()"#
    );
    run_sql(url, &fill).await;
}

async fn is_building(url: &str) -> bool {
    query_number(url, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'").await > 0
}

#[tokio::test(flavor = "multi_thread")]
async fn a_migration_outlasts_the_time_limits_of_the_store_and_the_server() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    old_store(&url, 7, 10, 5.0).await;
    // `transaction_timeout` exists from version 17 on.
    let limit = "DO $$ DECLARE n text; BEGIN
        FOR n IN SELECT name FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout') LOOP
            EXECUTE format('ALTER ROLE postgres SET %I = 4000', n);
        END LOOP; END $$";
    run_sql(&url, limit).await;
    let open = || PgOptions::url(&url).request_timeout(Duration::from_secs(2)).open();
    let (first, second) = tokio::join!(open(), async {
        wait_until!(is_building(&url).await);
        open().await
    });
    leased_run(&first.unwrap(), "first").await;
    leased_run(&second.unwrap(), "second").await;
    assert_eq!(query_number(&url, "SELECT last_value FROM builds").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn migration_fails_if_the_server_stops_responding() {
    let cluster = Cluster::start().unwrap();
    old_store(&cluster.url(), 7, 10, 600.0).await;
    let proxy = Proxy::to(cluster.port()).unwrap();
    let opening = tokio::spawn(PgOptions::url(&proxy.url()).request_timeout(Duration::from_secs(2)).open());
    wait_until!(is_building(&cluster.url()).await);
    proxy.stall(Duration::from_secs(120));
    wait_until!(opening.is_finished(), seconds = 60);
    opening.await.unwrap().unwrap_err();
}

/// Appends an entry to the run with the key `{key}` in one statement, as the fast path of all old releases does.
const APPEND: &str = "
    WITH done AS (UPDATE saga.saga_runs SET length = length + 1, claims = 0, updated = now() WHERE tenant = '' AND key = '{key}' RETURNING run, length)
    INSERT INTO saga.saga_journal (run, sequence, kind, call, step, body, at) SELECT run, length, 'step_done', 0, 'old', '{}', now() FROM done";

/// The statements that an old worker runs before an append in the same transaction. The three cases are a plain append,
/// consuming a signal, and publishing in a transactional step.
const BEFORE_APPEND: [&str; 3] = [
    "",
    "SELECT FROM saga.saga_runs WHERE tenant = '' AND key = '{key}' FOR UPDATE;
     UPDATE saga.saga_inbox SET taken = now() WHERE taken IS NULL AND run = (SELECT run FROM saga.saga_runs WHERE tenant = '' AND key = '{key}');",
    "INSERT INTO saga.saga_outbox (id, key, number, topic, body, written) VALUES (gen_random_uuid(), gen_random_uuid(), 1, 'kitchen', '', now());
     SELECT FROM saga.saga_runs WHERE tenant = '' AND key = '{key}' FOR UPDATE;",
];

#[derive(Default)]
struct Progress {
    commits: [AtomicI64; 3],
    is_over: AtomicBool,
}

impl Progress {
    fn commits(&self) -> [i64; 3] {
        self.commits.each_ref().map(|commits| commits.load(Ordering::Relaxed))
    }

    async fn each_writer_commits(&self) {
        let before = self.commits();
        wait_until!(self.commits().iter().zip(before).all(|(now, before)| *now > before + 1));
    }
}

/// Simulates a worker of an earlier release, which retries conflicts. Returns its longest wait for a commit.
async fn old_writer(url: String, writer: usize, progress: Arc<Progress>) -> Duration {
    let mut connection = PgConnection::connect(&url).await.unwrap();
    connection.execute("SET lock_timeout = 6666").await.unwrap();
    let transaction = format!("{}{APPEND}", BEFORE_APPEND[writer]).replace("{key}", &(writer + 1).to_string());
    let (mut longest, mut last) = (Duration::ZERO, Instant::now());
    while !progress.is_over.load(Ordering::Relaxed) {
        match connection.execute(AssertSqlSafe(transaction.clone())).await {
            Ok(_) => {
                progress.commits[writer].fetch_add(1, Ordering::Relaxed);
                (longest, last) = (longest.max(last.elapsed()), Instant::now());
            }
            Err(error) => {
                let code = error.as_database_error().and_then(|error| error.code());
                assert!(matches!(code.as_deref(), Some("40P01" | "55P03")), "{error}");
            }
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    longest
}

/// `SAGA_UPGRADE_ROWS` sets the size of the journal. Without it, index builds are delayed beyond the server's
/// `deadlock_timeout`.
#[tokio::test(flavor = "multi_thread")]
#[allow(clippy::print_stdout, reason = "the book quotes the pause")]
async fn old_workers_lose_nothing_during_an_upgrade_from_each_release() {
    let (entries, delay) = std::env::var("SAGA_UPGRADE_ROWS").map_or((2_000, 1.2), |rows| (rows.parse().unwrap(), 0.0));
    for (release, migration, indexes) in [("0.1.0", 4, 2), ("0.1.1", 7, 1), ("0.1.2", 10, 1), ("0.1.3", 15, 0)] {
        let cluster = Cluster::start().unwrap();
        let url = cluster.url();
        old_store(&url, migration, entries, delay).await;
        let progress = Arc::new(Progress::default());
        let writers = [0, 1, 2].map(|writer| tokio::spawn(old_writer(url.clone(), writer, Arc::clone(&progress))));
        progress.each_writer_commits().await;
        let store = PgStore::open(&url).await.unwrap();
        progress.each_writer_commits().await;
        progress.is_over.store(true, Ordering::Relaxed);
        let mut pause = Duration::ZERO;
        for writer in writers {
            pause = pause.max(writer.await.unwrap());
        }
        println!("from {release} with {entries} journal rows, writes paused for {pause:.2?}");

        let acknowledged = i64::from(entries) + progress.commits().iter().sum::<i64>();
        assert_eq!(query_number(&url, "SELECT count(*) FROM saga.saga_journal").await, acknowledged);
        assert_eq!(query_number(&url, "SELECT sum(length)::bigint FROM saga.saga_runs").await, acknowledged);
        let builds = query_number(&url, "SELECT CASE WHEN is_called THEN last_value ELSE 0 END FROM builds").await;
        assert_eq!(builds, indexes, "no deadlock undid the long work");
        leased_run(&store, "new").await;
    }
}
