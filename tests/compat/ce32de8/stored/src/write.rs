//! Writes the data: `write FOLDER`, with the library of commit ce32de8. It was run once.

use saga_cluster::Cluster;
use saga_core::CallNumber;
use saga_core::operator::Report;
use saga_core::store::RunFilter;
use saga_core::store::audit::ActorKind;
use saga_core::time::{millis, seconds};
use saga_postgres::PgOptions;
use saga_sqlite::{SqliteOptions, rusqlite::Connection};
use std::{fs, path::Path};
use stored_runs::sagas::{SLOW, Verdict, charge, payment};
use stored_runs::{Database, Fault, SetClock, WRITTEN, told};

/// The kinds of entries that format 3 adds.
const KINDS: &str = "valued effect_reported paused resumed went_back dismissed";

#[tokio::main]
async fn main() -> Result<(), Fault> {
    let folder = std::env::args().nth(1).ok_or("write FOLDER")?;
    let (on_sqlite, on_postgres) = (Path::new(&folder).join("sqlite"), Path::new(&folder).join("postgres"));
    // What was written once is not written again.
    for new in [Path::new(&folder), &on_sqlite, &on_postgres] {
        fs::create_dir(new)?;
    }

    let live = std::env::temp_dir().join(format!("stored-runs-{}.sqlite", std::process::id()));
    leave(SqliteOptions::file(&live).clock(SetClock::to(WRITTEN)).open()?, &on_sqlite).await?;
    Connection::open(&live)?.execute("VACUUM INTO ?1", [on_sqlite.join("sagas.sqlite").to_str()])?;

    let server = Cluster::start()?;
    leave(PgOptions::url(&server.url()).clock(SetClock::to(WRITTEN)).open().await?, &on_postgres).await?;
    let dumped = server.shell(&format!("pg_dump --no-owner --no-privileges '{}'", server.url())).output()?;
    if !dumped.status.success() {
        return Err(String::from_utf8_lossy(&dumped.stderr).into());
    }
    // Older versions of `psql` do not know these commands.
    let is_sql = |line: &&str| !line.starts_with("\\restrict") && !line.starts_with("\\unrestrict");
    let dump: Vec<&str> = std::str::from_utf8(&dumped.stdout)?.lines().filter(is_sql).collect();
    Ok(fs::write(on_postgres.join("sagas.sql"), dump.join("\n") + "\n")?)
}

async fn leave(store: impl Database, folder: &Path) -> Result<(), Fault> {
    let (client, worker, anna) = (store.client(), store.worker().await?, store.operator(ActorKind::Person));
    let a_while = || tokio::time::sleep(millis(2_500));
    let first = client.start(payment(1, 1)).key("first").await?;
    let paused = client.start(payment(2, 20)).key("paused").await?.run();
    let back = client.start(payment(3, 300)).key("back").await?.run();
    a_while().await;
    client.start(payment(1, 4_000)).key("second").await?;
    client.start(payment(1, 50_000)).key("third").await?;
    anna.pause_run(paused, "to look at it").await?;
    anna.resume_run(paused, "").await?;
    anna.pause_run(paused, "once more").await?;
    anna.go_back(&anna.way_back(back, CallNumber(0)).await?, "the wrong card").await?;
    a_while().await;
    first.send(Verdict(true)).await?;
    drop(first.outcome().await?);
    let bank = store.operator(ActorKind::Key);
    bank.report(Report::not_applied::<charge>(format!("{}:0:charge", first.run()))).await?;

    // A report that overtakes the reply to its step.
    let reported = client.start(payment(4, SLOW)).key("reported").await?.run();
    a_while().await;
    bank.report(Report::applied::<charge>(format!("{reported}:0:charge"), &SLOW)).await?;
    a_while().await;
    a_while().await;
    worker.stop(seconds(5)).await;

    let mut export = anna.export(RunFilter::default(), "to keep").await?.map_err(|answer| answer.to_string())?;
    let exported: Result<Vec<String>, _> = export.next(9).await?.iter().map(|run| run.to_line()).collect();
    fs::write(folder.join("runs.jsonl"), exported?.join("\n") + "\n")?;

    let lines = told::lines(&store).await?.join("\n") + "\n";
    match KINDS.split_whitespace().find(|kind| !lines.contains(&format!("Z {kind} "))) {
        Some(missing) => Err(format!("no entry of the kind {missing}").into()),
        None => Ok(fs::write(folder.join("told.txt"), lines)?),
    }
}
