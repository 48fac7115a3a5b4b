//! The data of commit b4ab5366 opens whole with the current library, and its key policy still applies.

use saga_cluster::Cluster;
use saga_core::store::{ManualClock, OperatorStore, Refused};
use saga_core::time::{days, millis, minutes};
use saga_core::{ClientError, Engine, RunOutcome};
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use stored_runs::{Fault, WRITTEN, invoice, told};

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

async fn finish(store: impl OperatorStore + Clone, kind: &str) -> Result<(), Fault> {
    let written = fs::read_to_string(data(kind).join("told.txt"))?;
    assert_eq!(told::lines(&store).await?, written.lines().collect::<Vec<_>>());

    let engine = Engine::builder(Arc::new(store.clone()), ()).saga::<invoice>().start().await?;
    let run = engine.find::<invoice>("derived").await?.ok_or("no run")?;
    assert!(matches!(tokio::time::timeout(millis(60_000), run.outcome()).await??, RunOutcome::Completed(1)));
    for (key, expiry) in [("remembered", Some(WRITTEN.plus(days(30)))), ("permanent", None)] {
        let start = engine.start(invoice()).key(key).await;
        assert!(matches!(start, Err(ClientError::Refused(Refused::KeyPurged { until, .. })) if until == expiry));
    }
    assert_eq!(engine.start(invoice()).key("new").await?.id().0.get_version_num(), 5);
    let now = told::lines(&store).await?;
    assert_eq!(written.lines().find(|line| told::is_history(line) && !now.iter().any(|kept| kept == line)), None);
    Ok(())
}
