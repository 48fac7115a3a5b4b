//! The data of commit 27f298a4 opens whole with the current library, and its runs continue.

use saga_cluster::Cluster;
use saga_core::store::{ManualClock, OperatorStore};
use saga_core::time::{hours, millis};
use saga_core::{Engine, RunOutcome};
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use stored_runs::{Fault, WRITTEN, told, trip};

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

fn clock() -> ManualClock {
    ManualClock::at(WRITTEN.plus(hours(2)))
}

fn data(kind: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data").join(kind)
}

async fn finish(store: impl OperatorStore + Clone, kind: &str) -> Result<(), Fault> {
    let written = fs::read_to_string(data(kind).join("told.txt"))?;
    assert_eq!(told::lines(&store).await?, written.lines().collect::<Vec<_>>());

    let engine = Engine::builder(Arc::new(store.clone()), ()).saga_with_children::<trip>().start().await?;
    let run = engine.find::<trip>("trip").await?.ok_or("no run")?;
    // A child that recovered would open a review of its payment.
    let outcome = tokio::time::timeout(millis(60_000), run.outcome()).await??;
    assert!(matches!(outcome, RunOutcome::Completed { .. }), "{outcome:?}");
    let now = told::lines(&store).await?;
    assert_eq!(written.lines().find(|line| told::is_history(line) && !now.iter().any(|kept| kept == line)), None);
    Ok(())
}
