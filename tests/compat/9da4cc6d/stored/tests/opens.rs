//! The queues that release 0.1.2 left keep their order after an upgrade, also among many other runs.
#![allow(clippy::print_stdout, reason = "the durations are reported")]

use saga_cluster::Cluster;
use saga_core::store::{ManualClock, OperatorStore};
use saga_core::time::{millis, minutes};
use saga_core::{Engine, Settings};
use saga_postgres::PgOptions;
use saga_sqlite::{SqliteOptions, rusqlite::Connection};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;
use stored_runs::{Approved, Fault, LENGTH, Log, WRITTEN, deposit, export, order, payout};

const COLUMNS: &str = "tenant, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot, \
    length, inbox_last, fence, due, claims, created, updated";

fn copies() -> Result<u64, Fault> {
    Ok(std::env::var("SAGA_UPGRADE_RUNS").map_or(Ok(1_000), |runs| runs.parse())?)
}

/// Returns the SQL that copies two runs. `id` is the expression for the ID of copy number `n`.
fn copy_runs(id: &str) -> Result<String, Fault> {
    let numbers =
        format!("WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {})", copies()?);
    let from = "FROM numbers CROSS JOIN originals WHERE remainder = n % 10";
    Ok(format!(
        "CREATE TEMPORARY TABLE originals AS
             WITH RECURSIVE remainders (remainder) AS (SELECT 0 UNION ALL SELECT remainder + 1 FROM remainders WHERE remainder < 9)
             SELECT remainder, r.* FROM remainders, saga_runs r WHERE key = CASE remainder WHEN 0 THEN 'waiting' ELSE 'ended' END;
         CREATE TEMPORARY TABLE entries AS SELECT remainder, j.* FROM originals o JOIN saga_journal j ON j.run = o.run;
         {numbers} INSERT INTO saga_runs (run, key, {COLUMNS}) SELECT {id}, 'copy ' || n, {COLUMNS} {from};
         {numbers} INSERT INTO saga_journal SELECT {id}, sequence, at, kind, call, step, body {};",
        from.replace("originals", "entries")
    ))
}

#[tokio::test(flavor = "multi_thread")]
async fn queues_in_a_sqlite_file_keep_their_order() -> Result<(), Fault> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("sagas.sqlite");
    fs::copy(data("sqlite").join("sagas.sqlite"), &file)?;
    Connection::open(&file)?.execute_batch(&copy_runs("printf('00000000-0000-7000-8000-%012x', n)")?)?;
    let started = Instant::now();
    finish(SqliteOptions::file(file).clock(clock()).open()?, "SQLite", started).await
}

#[tokio::test(flavor = "multi_thread")]
async fn queues_in_a_postgresql_database_keep_their_order() -> Result<(), Fault> {
    let (server, folder) = (Cluster::start()?, tempfile::tempdir()?);
    let (dump, script) = (fs::read_to_string(data("postgres").join("sagas.sql"))?, folder.path().join("load.sql"));
    let copy = copy_runs("lpad(to_hex(n), 32, '0')::uuid")?;
    fs::write(&script, format!("{dump}\nSET search_path = saga; {copy} ANALYZE;"))?;
    let load = format!("psql --quiet --no-psqlrc --set=ON_ERROR_STOP=1 '{}' >/dev/null", server.url());
    let loaded = server.shell(&load).stdin(fs::File::open(script)?).output()?;
    assert!(loaded.status.success(), "{}", String::from_utf8_lossy(&loaded.stderr));
    let started = Instant::now();
    finish(PgOptions::url(&server.url()).clock(clock()).open().await?, "PostgreSQL", started).await
}

/// Returns a clock that starts a minute after the data was written. It advances, so that leases expire.
fn clock() -> ManualClock {
    let clock = ManualClock::at(WRITTEN.plus(minutes(1)));
    let ticking = clock.clone();
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(millis(20)).await;
            ticking.advance(millis(20));
        }
    });
    clock
}

fn data(kind: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data").join(kind)
}

async fn finish(store: impl OperatorStore + Clone, name: &str, started: Instant) -> Result<(), Fault> {
    let migrated = started.elapsed();
    let (log, mut settings) = (Log::default(), Settings::default());
    // With one slot, steps run in the order of their claims.
    settings.concurrency = 1;
    let engine = Engine::builder(Arc::new(store.clone()), log.clone()).settings(settings);
    let engine = engine.saga::<deposit>().saga::<payout>().saga::<export>().saga::<order>().start().await?;
    engine.find::<deposit>("key 0").await?.ok_or("no run")?.send(Approved).await?;
    while log.names().len() < 3 * LENGTH as usize && started.elapsed() < migrated + minutes(2) {
        tokio::time::sleep(millis(20)).await;
    }
    println!(
        "{name}, {} runs: migrated in {migrated:.1?}; the queues were empty after {:.1?}",
        copies()?,
        started.elapsed()
    );
    for queue in ["key", "limit", "due"] {
        let served = Vec::from_iter(log.names().into_iter().filter(|name| name.starts_with(queue)));
        assert_eq!(served, Vec::from_iter((0..LENGTH).map(|number| format!("{queue} {number}"))));
    }
    let copy = engine.find::<order>("copy 10").await?.ok_or("no run")?;
    copy.send(Approved).await?;
    tokio::time::timeout(minutes(1), copy.outcome()).await??;
    let runs: u64 = store.health().await?.runs.iter().map(|(_, count)| count).sum();
    assert_eq!(runs, copies()? + 3 * u64::from(LENGTH) + 2);
    Ok(())
}
