//! Writes the data: `write FOLDER`, with the library of commit b4ab5366. It was run once.

use saga_cluster::Cluster;
use saga_core::operator::{OperatorAction, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{KeyPolicy, ManualClock, OperatorStore};
use saga_core::time::{days, seconds};
use saga_core::{Client, Engine};
use saga_postgres::PgOptions;
use saga_sqlite::{SqliteOptions, rusqlite::Connection};
use std::{fs, path::Path, sync::Arc};
use stored_runs::{Fault, WRITTEN, invoice, told};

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
    leave_runs(store, &on_sqlite).await?;
    Connection::open(&live)?.execute("VACUUM INTO ?1", [on_sqlite.join("sagas.sqlite").to_str()])?;

    let server = Cluster::start()?;
    let store = PgOptions::url(&server.url()).clock(clock.clone()).open().await?;
    leave_runs(store, &on_postgres).await?;
    let dumped = server.shell(&format!("pg_dump --no-owner --no-privileges '{}'", server.url())).output()?;
    assert!(dumped.status.success(), "{}", String::from_utf8_lossy(&dumped.stderr));
    // Older versions of `psql` do not know these commands.
    let is_sql = |line: &&str| !line.starts_with("\\restrict") && !line.starts_with("\\unrestrict");
    let dump: Vec<&str> = std::str::from_utf8(&dumped.stdout)?.lines().filter(is_sql).collect();
    Ok(fs::write(on_postgres.join("sagas.sql"), dump.join("\n") + "\n")?)
}

async fn leave_runs(store: impl OperatorStore + Clone, folder: &Path) -> Result<(), Fault> {
    let engine = Engine::builder(Arc::new(store.clone()), ()).saga::<invoice>().start().await?;
    let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
    let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "writer".to_owned() };
    let admin = OperatorClient::new(Arc::new(store.clone())).operator(principal);
    for (key, derives) in [("remembered", false), ("permanent", true)] {
        let policy = KeyPolicy::default().remember_for(days(30)).derive_run_ids(derives);
        admin.perform(&OperatorAction::SetKeyPolicy(policy), "queues redeliver").await??;
        let run = engine.start(invoice()).key(key).await?;
        let _ = run.outcome().await?;
        admin.perform(&OperatorAction::Archive { runs: vec![run.id()], file: "none".to_owned() }, "old").await??;
    }
    engine.stop(seconds(10)).await;
    Client::new(Arc::new(store.clone())).start(invoice()).key("derived").await?;
    Ok(fs::write(folder.join("told.txt"), told::lines(&store).await?.join("\n") + "\n")?)
}
