//! What commit ce32de8 left in a store is there, and every run goes on, with the library as it is now.

use saga_cluster::Cluster;
use saga_core::journal::{Decision, Reason};
use saga_core::store::audit::ActorKind;
use saga_core::store::{Page, QuestionFilter, RunFilter};
use saga_core::time::hours;
use saga_core::{Client, Handle, RunOutcome, SagaType};
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fs;
use std::path::{Path, PathBuf};
use stored_runs::sagas::{Verdict, payment};
use stored_runs::{Database, Fault, SetClock, WRITTEN, told};

#[tokio::test(flavor = "multi_thread")]
async fn runs_in_a_sqlite_file_go_on() -> Result<(), Fault> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("sagas.sqlite");
    fs::copy(data("sqlite").join("sagas.sqlite"), &file)?;
    go_on(SqliteOptions::file(file).clock(later()).open()?, "sqlite").await
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_in_a_postgresql_database_go_on() -> Result<(), Fault> {
    let server = Cluster::start()?;
    let load = format!("psql --quiet --no-psqlrc --set=ON_ERROR_STOP=1 '{}' >/dev/null", server.url());
    let loaded = server.shell(&load).stdin(fs::File::open(data("postgres").join("sagas.sql"))?).output()?;
    assert!(loaded.status.success(), "{}", String::from_utf8_lossy(&loaded.stderr));
    go_on(PgOptions::url(&server.url()).clock(later()).open().await?, "postgres").await
}

fn data(kind: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data").join(kind)
}

fn later() -> SetClock {
    SetClock::to(WRITTEN.plus(hours(3)))
}

async fn found<S: SagaType>(client: &Client, key: &str) -> Result<Handle<S>, Fault> {
    Ok(client.find::<S>(key).await?.ok_or(key)?)
}

async fn go_on(store: impl Database, kind: &str) -> Result<(), Fault> {
    let (client, written) = (store.client(), fs::read_to_string(data(kind).join("told.txt"))?);
    assert_eq!(told::lines(&store).await?, written.lines().collect::<Vec<_>>());

    // Without a worker.
    assert_eq!(saga_core::replay::<payment>(&fs::read_to_string(data(kind).join("runs.jsonl"))?).run()?, 6);
    let anna = store.operator(ActorKind::Person);
    assert_eq!(anna.amounts(RunFilter::default()).await?[0].1.to_string(), "6043.20 EUR held");
    let reviews = anna.questions(QuestionFilter::default(), Page::first(9)).await?;
    let with = |reason: Reason| reviews.iter().filter(move |review| review.reason == reason);
    assert_eq!((with(Reason::AnswerWanted).count(), with(Reason::Discrepancy).count()), (4, 1));
    for review in with(Reason::Discrepancy) {
        assert!(anna.decide(review.run, review.review, Decision::MarkUndone, "paid", None).await?.is_accepted());
    }

    let _worker = store.worker().await?;
    let (paused, third) = (found::<payment>(&client, "paused").await?, found::<payment>(&client, "third").await?);
    assert!(anna.resume_run(paused.run(), "").await?.is_accepted());
    third.send(Verdict(true)).await?;
    for review in with(Reason::AnswerWanted) {
        assert!(anna.answer(review.run, review.review, "true", "checked").await?.is_accepted());
    }
    for (key, account) in [("first", 1), ("paused", 2), ("back", 3), ("second", 1), ("third", 1), ("reported", 4)] {
        assert_eq!(found::<payment>(&client, key).await?.outcome().await?, RunOutcome::Completed((account, true)));
    }
    Ok(())
}
