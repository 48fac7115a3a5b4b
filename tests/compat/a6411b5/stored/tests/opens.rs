//! The data of commit a6411b5 opens whole with the current library, and its run finishes.

use saga_core::time::hours;
use saga_core::{Client, RunOutcome};
use saga_sqlite::SqliteStore;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use stored_runs::{Fault, WRITTEN, payout, told, worker};

#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_was_taken_over_is_checked_after_the_lease() -> Result<(), Fault> {
    let (data, folder) = (Path::new(env!("CARGO_MANIFEST_DIR")).join("data/sqlite"), tempfile::tempdir()?);
    let (file, written) = (folder.path().join("sagas.sqlite"), fs::read_to_string(data.join("told.txt"))?);
    fs::copy(data.join("sagas.sqlite"), &file)?;
    let store = SqliteStore::open(&file)?;
    assert_eq!(told::lines(&store).await?, written.lines().collect::<Vec<_>>());

    let run = Client::new(Arc::new(store.clone())).find::<payout>("payout").await?.ok_or("the run is missing")?;
    let _worker = worker(&file, WRITTEN.plus(hours(2))).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(7));
    let now = told::lines(&store).await?;
    assert_eq!(written.lines().find(|line| told::is_history(line) && !now.iter().any(|kept| kept == line)), None);
    Ok(())
}
