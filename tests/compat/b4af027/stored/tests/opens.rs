//! The data of commit b4af027 opens whole with the current library, and its run finishes.

use saga_cluster::Cluster;
use saga_core::RunOutcome;
use saga_core::store::{ManualClock, OperatorStore, Page};
use saga_core::time::hours;
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fs;
use std::path::{Path, PathBuf};
use stored_runs::{Fault, Pin, WRITTEN, activation, operator, send_invalid_pin, told, worker};

#[tokio::test(flavor = "multi_thread")]
async fn a_run_in_a_sqlite_file_continues() -> Result<(), Fault> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("sagas.sqlite");
    fs::copy(data("sqlite").join("sagas.sqlite"), &file)?;
    finish(SqliteOptions::file(file).clock(ManualClock::at(WRITTEN.plus(hours(1)))).open()?, "sqlite").await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_in_a_postgresql_database_continues() -> Result<(), Fault> {
    let server = Cluster::start()?;
    let load = format!("psql --quiet --no-psqlrc --set=ON_ERROR_STOP=1 '{}' >/dev/null", server.url());
    let loaded = server.shell(&load).stdin(fs::File::open(data("postgres").join("sagas.sql"))?).output()?;
    assert!(loaded.status.success(), "{}", String::from_utf8_lossy(&loaded.stderr));
    finish(PgOptions::url(&server.url()).clock(ManualClock::at(WRITTEN.plus(hours(1)))).open().await?, "postgres").await
}

fn data(kind: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data").join(kind)
}

async fn finish(store: impl OperatorStore + Clone, kind: &str) -> Result<(), Fault> {
    let written = fs::read_to_string(data(kind).join("told.txt"))?;
    let (anna, run) = (operator(store.clone(), "acme"), store.find("acme", "card").await?.ok_or("no run")?.run);
    // The stored receipt makes the repeated request a replay, which writes nothing.
    send_invalid_pin(&anna, run).await?;
    assert_eq!(told::lines(&store).await?, written.lines().collect::<Vec<_>>());
    assert!(anna.run(run, false).await?.deeds[0].refused.is_some(), "the signal is listed as refused");
    assert_eq!(anna.undelivered(Page::first(9)).await?.len(), 1);
    assert_eq!(operator(store.clone(), "globex").undelivered(Page::first(9)).await?.len(), 0);

    let engine = worker(store.clone()).await?;
    let handle = engine.run::<activation>(run).await?;
    handle.send(Pin(14)).await?;
    assert_eq!(handle.outcome().await?, RunOutcome::Completed(14));
    let now = told::lines(&store).await?;
    assert_eq!(written.lines().find(|line| told::is_history(line) && !now.iter().any(|kept| kept == line)), None);
    Ok(())
}
