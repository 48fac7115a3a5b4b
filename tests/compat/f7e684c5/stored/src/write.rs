//! Writes the data: `write FOLDER`, with the library of commit f7e684c5. It was run once.

use saga_cluster::Cluster;
use saga_core::store::{ManualClock, OperatorStore};
use saga_core::{Engine, testing::lock_file, time::seconds};
use saga_postgres::PgOptions;
use saga_sqlite::{SqliteOptions, rusqlite::Connection};
use std::{fs, path::Path, sync::Arc};
use stored_runs::{Approved, Bank, Fault, WRITTEN, first, second, told};

#[tokio::main]
async fn main() -> Result<(), Fault> {
    let folder = std::env::args().nth(1).ok_or("write FOLDER")?;
    let (on_sqlite, on_postgres) = (Path::new(&folder).join("sqlite"), Path::new(&folder).join("postgres"));
    // Fails if the data exists already.
    for new in [Path::new(&folder), &on_sqlite, &on_postgres] {
        fs::create_dir(new)?;
    }

    lock_file::<Bank>(Path::new(&folder).join("sagas.lock")).saga::<second::pay>().write()?;

    let live = std::env::temp_dir().join(format!("stored-runs-{}.sqlite", std::process::id()));
    let store = SqliteOptions::file(&live).clock(ManualClock::at(WRITTEN)).open()?;
    let _worker = leave_runs(store, &on_sqlite).await?;
    Connection::open(&live)?.execute("VACUUM INTO ?1", [on_sqlite.join("sagas.sqlite").to_str()])?;

    let server = Cluster::start()?;
    let store = PgOptions::url(&server.url()).clock(ManualClock::at(WRITTEN)).open().await?;
    let _worker = leave_runs(store, &on_postgres).await?;
    let dumped = server.shell(&format!("pg_dump --no-owner --no-privileges '{}'", server.url())).output()?;
    assert!(dumped.status.success(), "{}", String::from_utf8_lossy(&dumped.stderr));
    // Older versions of `psql` do not know these commands.
    let is_sql = |line: &&str| !line.starts_with("\\restrict") && !line.starts_with("\\unrestrict");
    let dump: Vec<&str> = std::str::from_utf8(&dumped.stdout)?.lines().filter(is_sql).collect();
    Ok(fs::write(on_postgres.join("sagas.sql"), dump.join("\n") + "\n")?)
}

/// Returns the worker. Copy the store while it runs, so that the copy looks as if the worker had been killed.
async fn leave_runs(store: impl OperatorStore + Clone, folder: &Path) -> Result<Engine<Bank>, Fault> {
    let worker = || Engine::builder(Arc::new(store.clone()), Bank { replies: false });
    let old = worker().saga::<first::pay>().start().await?;
    old.start(first::pay()).key("first").await?;
    let converted = old.start(first::pay()).key("converted").await?;
    tokio::time::sleep(seconds(3)).await;
    old.stop(seconds(3)).await;
    let engine = worker().saga::<second::pay>().start().await?;
    engine.start(second::pay()).key("second").await?;
    converted.send(Approved).await?;
    tokio::time::sleep(seconds(5)).await;
    let text = told::lines(&store).await?.join("\n");
    assert!(text.contains("values_converted") && text.contains("attempt_failed"), "{text}");
    fs::write(folder.join("told.txt"), text + "\n")?;
    Ok(engine)
}
