//! The data of commit 8b8df3e2 opens whole with the current library, and its claims still hold.

use saga_cluster::Cluster;
use saga_core::store::{ManualClock, OperatorStore, Page};
use saga_core::time::{hours, millis};
use saga_core::{RunOutcome, journal::Decision};
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fs;
use std::path::{Path, PathBuf};
use stored_runs::{Corrected, Fault, WRITTEN, capture_last, pay, rebill, remind, told, worker};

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

    let (engine, requests) = worker(store.clone()).await?;
    let paid_again = engine.start(pay(1)).await?;
    let reminded_again = engine.start(remind(5)).tenant("north").await?;
    let _ = (paid_again.outcome_or_review().await?, reminded_again.outcome_or_review().await?);
    let reviews = engine.reviews(Page::first(10)).await?;
    for run in [paid_again.run(), reminded_again.run()] {
        let review = reviews.iter().find(|review| review.run == run).ok_or("a stored claim was not found")?;
        assert_eq!(review.last.code.as_deref(), Some("once_conflict"));
    }

    let duplicate = engine.find::<pay>("duplicate").await?.ok_or("no run")?;
    engine.decide(duplicate.run(), 1, Decision::MarkNotApplied, "anna", "it is paid already").await?;
    assert!(matches!(duplicate.outcome().await?, RunOutcome::Refused(_)));

    let released = engine.find::<rebill>("released").await?.ok_or("no run")?;
    released.send(Corrected).await?;
    assert!(matches!(released.outcome().await?, RunOutcome::Completed(())));

    let leftover = engine.find::<capture_last>("leftover").await?.ok_or("no run")?;
    engine.decide(leftover.run(), 1, Decision::Compensate, "anna", "the other card has paid").await?;
    assert!(matches!(leftover.outcome().await?, RunOutcome::Completed(())));

    assert_eq!(Vec::from_iter(requests.try_iter()), ["charge 2", "void 3"]);
    let now = told::lines(&store).await?;
    assert_eq!(written.lines().find(|line| told::is_history(line) && !now.iter().any(|kept| kept == line)), None);
    Ok(())
}
