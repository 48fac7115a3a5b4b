//! The data of commit f7e684c5 opens whole with the current library, and a later revision continues its runs.

use saga_cluster::Cluster;
use saga_core::store::{ManualClock, OperatorStore};
use saga_core::time::{hours, millis};
use saga_core::{Engine, RunOutcome, testing::lock_file};
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use stored_runs::{Approved, Bank, Fault, WRITTEN, third, told};

#[tokio::test(flavor = "multi_thread")]
async fn runs_in_a_sqlite_file_continue() -> Result<(), Fault> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("sagas.sqlite");
    fs::copy(data("sqlite").join("sagas.sqlite"), &file)?;
    finish(SqliteOptions::file(file).clock(clock()).open()?, "sqlite").await
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_in_a_postgresql_database_continue() -> Result<(), Fault> {
    let server = Cluster::start()?;
    let load = format!("psql --quiet --no-psqlrc --set=ON_ERROR_STOP=1 '{}' >/dev/null", server.url());
    let loaded = server.shell(&load).stdin(fs::File::open(data("postgres").join("sagas.sql"))?).output()?;
    assert!(loaded.status.success(), "{}", String::from_utf8_lossy(&loaded.stderr));
    finish(PgOptions::url(&server.url()).clock(clock()).open().await?, "postgres").await
}

/// Returns a clock that starts an hour after the data was written. It advances, so that backoffs end.
fn clock() -> ManualClock {
    let clock = ManualClock::at(WRITTEN.plus(hours(1)));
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

async fn finish(store: impl OperatorStore + Clone, kind: &str) -> Result<(), Fault> {
    let written = fs::read_to_string(data(kind).join("told.txt"))?;
    assert_eq!(told::lines(&store).await?, written.lines().collect::<Vec<_>>());

    let engine = Engine::builder(Arc::new(store.clone()), Bank { replies: true }).saga::<third::pay>().start().await?;
    for (key, cents) in [("first", 500), ("converted", 500), ("second", 503)] {
        let run = engine.find::<third::pay>(key).await?.ok_or("no run")?;
        if key != "converted" {
            run.send(Approved).await?;
        }
        let outcome = tokio::time::timeout(millis(60_000), run.outcome()).await??;
        assert!(matches!(outcome, RunOutcome::Completed(paid) if paid == cents), "{key}: {outcome:?}");
    }
    let now = told::lines(&store).await?;
    assert_eq!(written.lines().find(|line| told::is_history(line) && !now.iter().any(|kept| kept == line)), None);
    Ok(())
}

#[test]
fn the_lock_file_accepts_a_later_revision() -> Result<(), Fault> {
    let report = lock_file::<Bank>(data("sagas.lock")).saga::<third::pay>().compare()?;
    assert!(report.is_empty(), "{report}");
    Ok(())
}
