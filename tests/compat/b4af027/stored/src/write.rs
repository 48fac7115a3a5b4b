//! Writes the data: `write FOLDER`, with the library of commit b4af027. It was run once.

use saga_cluster::Cluster;
use saga_core::RunId;
use saga_core::outbox::{AfterFailure, Outbox};
use saga_core::store::{ManualClock, OperatorStore, TransactionalStore};
use saga_core::time::seconds;
use saga_postgres::{PgOptions, PgTransaction};
use saga_sqlite::{SqliteOptions, SqliteTransaction, rusqlite::Connection};
use std::{fs, path::Path};
use stored_runs::{Fault, WRITTEN, activation, operator, send_invalid_pin, told, worker};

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
    let run = leave_run(store.clone(), &on_sqlite).await?;
    let mut transaction: SqliteTransaction = store.begin(seconds(60)).await?;
    store.set_run(&mut transaction, run);
    transaction.publish("cards", "card 7", "issued")?;
    transaction.execute_batch("COMMIT")?;
    drop(transaction);
    leave_dead_letter(&store).await?;
    Connection::open(&live)?.execute("VACUUM INTO ?1", [on_sqlite.join("sagas.sqlite").to_str()])?;

    let server = Cluster::start()?;
    let store = PgOptions::url(&server.url()).clock(ManualClock::at(WRITTEN)).open().await?;
    let run = leave_run(store.clone(), &on_postgres).await?;
    let mut transaction: PgTransaction = store.begin(seconds(60)).await?;
    store.set_run(&mut transaction, run);
    transaction.publish("cards", "card 7", "issued").await?;
    saga_postgres::sqlx::raw_sql("COMMIT").execute(&mut *transaction).await?;
    drop(transaction);
    leave_dead_letter(&store).await?;
    let dumped = server.shell(&format!("pg_dump --no-owner --no-privileges '{}'", server.url())).output()?;
    assert!(dumped.status.success(), "{}", String::from_utf8_lossy(&dumped.stderr));
    // Older versions of `psql` do not know these commands.
    let is_sql = |line: &&str| !line.starts_with("\\restrict") && !line.starts_with("\\unrestrict");
    let dump: Vec<&str> = std::str::from_utf8(&dumped.stdout)?.lines().filter(is_sql).collect();
    Ok(fs::write(on_postgres.join("sagas.sql"), dump.join("\n") + "\n")?)
}

async fn leave_run(store: impl OperatorStore + Clone, folder: &Path) -> Result<RunId, Fault> {
    let engine = worker(store.clone()).await?;
    let run = engine.start(activation()).tenant("acme").key("card").await?.run();
    send_invalid_pin(&operator(store.clone(), "acme"), run).await?;
    tokio::time::sleep(seconds(3)).await;
    engine.stop(seconds(5)).await;
    let lines = told::lines(&store).await?;
    assert!(lines.iter().any(|line| line.contains("Z signal_discarded ")), "{lines:?}");
    fs::write(folder.join("told.txt"), lines.join("\n") + "\n")?;
    Ok(run)
}

async fn leave_dead_letter(outbox: &impl Outbox) -> Result<(), Fault> {
    let message = outbox.take("", 1, seconds(60)).await?.pop().ok_or("no message was published")?;
    outbox.undelivered(message.delivery(), "refused".to_owned(), AfterFailure::Dead { holds_key: true }).await?;
    Ok(())
}
