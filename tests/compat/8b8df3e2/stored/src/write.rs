//! Writes the data: `write FOLDER`, with the library of commit 8b8df3e2. It was run once.

use saga_cluster::Cluster;
use saga_core::store::{ManualClock, OperatorStore};
use saga_core::{Engine, time::seconds};
use saga_postgres::PgOptions;
use saga_sqlite::{SqliteOptions, rusqlite::Connection};
use std::{fs, path::Path};
use stored_runs::{Bank, Fault, WRITTEN, capture_last, pay, rebill, remind, told, worker};

#[tokio::main]
async fn main() -> Result<(), Fault> {
    let folder = std::env::args().nth(1).ok_or("write FOLDER")?;
    let (on_sqlite, on_postgres) = (Path::new(&folder).join("sqlite"), Path::new(&folder).join("postgres"));
    // Fails if the data exists already.
    for new in [Path::new(&folder), &on_sqlite, &on_postgres] {
        fs::create_dir(new)?;
    }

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
    let (engine, _requests) = worker(store.clone()).await?;
    for key in ["holder", "duplicate"] {
        let _ = engine.start(pay(1)).key(key).await?.outcome_or_review().await?;
    }
    engine.start(rebill(2)).key("released").await?;
    engine.start(capture_last(vec![3, 4])).key("leftover").await?;
    engine.start(remind(5)).tenant("north").key("reminded").await?;
    tokio::time::sleep(seconds(5)).await;
    let text = told::lines(&store).await?.join("\n");
    let expected = ["claim_taken", "claim_denied", "claim_released", "once_conflict", "effect_left_over"];
    assert!(expected.iter().all(|name| text.contains(name)), "{text}");
    fs::write(folder.join("told.txt"), text + "\n")?;
    Ok(engine)
}
