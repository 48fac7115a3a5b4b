//! What commit 37e3653 left in a store is there, and every run goes on, with the library as it is now.

use saga_cluster::Cluster;
use saga_core::store::{Page, RunFilter};
use saga_core::time::{hours, millis, minutes};
use saga_core::{Client, Handle, RunOutcome, SagaType};
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fs;
use std::path::{Path, PathBuf};
use stored_runs::sagas::{Extend, Go, booking, invoice, reminder, report, subscription, tick};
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
    let filter = RunFilter::default().label(booking::guest().is("Zoë")).label(booking::nights().within(2..3));
    let labelled = client.runs(filter, Page::first(9)).await?;
    assert_eq!(labelled.iter().map(|row| row.key.as_str()).collect::<Vec<_>>(), ["booking"]);
    let booked = found::<booking>(&client, "booking").await?;
    assert_eq!(booked.shown_state().await?, Some(5));
    assert_eq!(booked.ask_once("first", Extend(3)).await?, 5);

    let _worker = store.worker().await?;
    assert_eq!(booked.ask(Extend(1)).await?, 6);
    let reminded = found::<reminder>(&client, &format!("{}:0:reminder", booked.run())).await?;
    assert_eq!(reminded.outcome().await?, RunOutcome::Completed("Zoë".to_owned()));
    for (key, by_transfer) in [("race-open", false), ("race-won", true)] {
        let run = found::<invoice>(&client, key).await?;
        run.send(Go).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(by_transfer));
    }
    let endless = found::<subscription>(&client, "endless").await?;
    endless.send(Go).await?;
    endless.send(Go).await?;
    assert_eq!(endless.outcome().await?, RunOutcome::Completed(3));
    assert_eq!(found::<subscription>(&client, "delayed").await?.outcome().await?, RunOutcome::Completed(3));
    let large = found::<report>(&client, "report").await?;
    large.send(Go).await?;
    assert!(matches!(large.outcome().await?, RunOutcome::Completed(true)));

    let schedule = client.find_schedule("hourly").await?.ok_or("hourly")?;
    for missed in [50, 110, 170].map(|after| schedule.key(WRITTEN.plus(minutes(after)))) {
        while client.find::<tick>(&missed).await?.is_none() {
            tokio::time::sleep(millis(20)).await;
        }
        assert!(matches!(found::<tick>(&client, &missed).await?.outcome().await?, RunOutcome::Completed(_)));
    }
    Ok(())
}
