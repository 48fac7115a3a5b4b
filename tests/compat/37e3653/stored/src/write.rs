//! Writes the data: `write FOLDER`, with the library of commit 37e3653. It was run once.

use saga_cluster::Cluster;
use saga_core::schedule::{Missed, Overlap, ScheduledTime};
use saga_core::time::{hours, millis, seconds};
use saga_core::trace::{Propagator, TraceContext, set_propagator};
use saga_postgres::PgOptions;
use saga_sqlite::{SqliteOptions, rusqlite::Connection};
use std::{fs, path::Path};
use stored_runs::sagas::{Extend, Go, Transfer, booking, invoice, report, subscription, tick};
use stored_runs::{Database, Fault, SetClock, WRITTEN, told};

/// The kinds of entries that format 2 adds.
const KINDS: &str = "start_delayed turn_began began_again wait_started_until branches_lost detached state_shown \
    request_answered labelled traced";

struct OneTrace;

impl Propagator for OneTrace {
    fn current(&self) -> Option<TraceContext> {
        TraceContext::new(&format!("00-{}-{}-01", "5a".repeat(16), "7b".repeat(8)), "shop=1")
    }

    fn set_parent(&self, _span: &tracing::Span, _parent: &TraceContext) {}
}

#[tokio::main]
async fn main() -> Result<(), Fault> {
    let folder = std::env::args().nth(1).ok_or("write FOLDER")?;
    let (on_sqlite, on_postgres) = (Path::new(&folder).join("sqlite"), Path::new(&folder).join("postgres"));
    // What was written once is not written again.
    for new in [Path::new(&folder), &on_sqlite, &on_postgres] {
        fs::create_dir(new)?;
    }
    set_propagator(OneTrace)?;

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
    let (client, worker, later) = (store.client(), store.worker().await?, WRITTEN.plus(hours(2)));
    let booked = client.start(booking("Zoë".to_owned(), 2, later)).key("booking").await?;
    booked.ask_once("first", Extend(3)).await?;
    client.start(invoice(later)).key("race-open").await?;
    let won = client.start(invoice(later)).key("race-won").await?;
    let endless = client.start(subscription(1)).key("endless").await?;
    client.start(subscription(3)).key("delayed").at(later).await?.send(Go).await?;
    client.start(report("long ".repeat(400))).key("report").await?;
    let hourly = saga_core::cron!("0 * * * *", "UTC");
    client.schedule("hourly", hourly, tick(ScheduledTime::EACH)).missed(Missed::RunAll).overlap(Overlap::Wait).await?;
    tokio::time::sleep(millis(1_500)).await;
    won.send(Transfer).await?;
    endless.send(Go).await?;
    tokio::time::sleep(millis(1_500)).await;
    worker.stop(seconds(5)).await;

    let lines = told::lines(&store).await?.join("\n") + "\n";
    match KINDS.split_whitespace().find(|kind| !lines.contains(&format!("Z {kind} "))) {
        Some(missing) => Err(format!("no entry of the kind {missing}").into()),
        None => Ok(fs::write(folder.join("told.txt"), lines)?),
    }
}
