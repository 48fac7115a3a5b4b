//! Writes the data: `write FOLDER`, with the library of commit 27f298a4. It was run once.

use saga_cluster::Cluster;
use saga_core::store::{ManualClock, OperatorStore};
use saga_core::time::millis;
use saga_core::{Engine, Timestamp};
use saga_postgres::PgOptions;
use saga_sqlite::{SqliteOptions, rusqlite::Connection};
use std::{fs, path::Path, sync::Arc};
use stored_runs::{Fault, WRITTEN, admin, told, trip};

#[tokio::main]
async fn main() -> Result<(), Fault> {
    let folder = std::env::args().nth(1).ok_or("write FOLDER")?;
    let (on_sqlite, on_postgres) = (Path::new(&folder).join("sqlite"), Path::new(&folder).join("postgres"));
    // Fails if the data exists already.
    for new in [Path::new(&folder), &on_sqlite, &on_postgres] {
        fs::create_dir(new)?;
    }

    let clock = ManualClock::at(WRITTEN);
    let live = std::env::temp_dir().join(format!("stored-runs-{}.sqlite", std::process::id()));
    let store = SqliteOptions::file(&live).clock(clock.clone()).open()?;
    leave_runs(store, &clock, &on_sqlite).await?;
    Connection::open(&live)?.execute("VACUUM INTO ?1", [on_sqlite.join("sagas.sqlite").to_str()])?;

    let server = Cluster::start()?;
    let store = PgOptions::url(&server.url()).clock(clock.clone()).open().await?;
    leave_runs(store, &clock, &on_postgres).await?;
    let dumped = server.shell(&format!("pg_dump --no-owner --no-privileges '{}'", server.url())).output()?;
    assert!(dumped.status.success(), "{}", String::from_utf8_lossy(&dumped.stderr));
    // Older versions of `psql` do not know these commands.
    let is_sql = |line: &&str| !line.starts_with("\\restrict") && !line.starts_with("\\unrestrict");
    let dump: Vec<&str> = std::str::from_utf8(&dumped.stdout)?.lines().filter(is_sql).collect();
    Ok(fs::write(on_postgres.join("sagas.sql"), dump.join("\n") + "\n")?)
}

async fn leave_runs(store: impl OperatorStore + Clone, clock: &ManualClock, folder: &Path) -> Result<(), Fault> {
    assert!(admin(store.clone()).start_recovery(Timestamp(0), "restored").await?.is_accepted());
    clock.advance(millis(60_000));
    let engine = Engine::builder(Arc::new(store.clone()), ()).saga_with_children::<trip>().start().await?;
    engine.start(trip()).key("trip").await?;
    while !told::lines(&store).await?.iter().any(|line| line.contains("wait_started")) {
        tokio::time::sleep(millis(50)).await;
    }
    engine.stop(millis(9_000)).await;
    let text = told::lines(&store).await?.join("\n");
    assert_eq!(text.matches("start_checked").count(), 1, "{text}");
    Ok(fs::write(folder.join("told.txt"), text + "\n")?)
}
