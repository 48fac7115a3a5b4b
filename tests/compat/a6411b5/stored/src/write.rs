//! Writes the data: `write FOLDER`, with the library of commit a6411b5. It was run once.

use saga_core::time::seconds;
use saga_sqlite::rusqlite::Connection;
use std::path::Path;
use std::{env, fs, process};
use stored_runs::{Fault, WRITTEN, payout, told, worker};

#[tokio::main]
async fn main() -> Result<(), Fault> {
    if let Ok(live) = env::var("FIRST_WORKER") {
        let (_, engine) = worker(Path::new(&live), WRITTEN).await?;
        let _ = engine.start(payout()).key("payout").await?.outcome().await?;
        return Err("the step did not end the process".into());
    }
    let folder = Path::new(&env::args().nth(1).ok_or("write FOLDER")?).join("sqlite");
    fs::create_dir_all(&folder)?;
    let live = env::temp_dir().join(format!("stored-runs-{}.sqlite", process::id()));
    assert_eq!(process::Command::new(env::current_exe()?).env("FIRST_WORKER", &live).status()?.code(), Some(3));

    let (store, engine) = worker(&live, WRITTEN).await?;
    tokio::time::sleep(seconds(3)).await;
    engine.stop(seconds(5)).await;
    let lines = told::lines(&store).await?;
    assert!(lines.iter().any(|line| line.contains("Z taken_over ")), "{lines:?}");
    // Fails if the data exists already.
    Connection::open(&live)?.execute("VACUUM INTO ?1", [folder.join("sagas.sqlite").to_str()])?;
    Ok(fs::write(folder.join("told.txt"), lines.join("\n") + "\n")?)
}
