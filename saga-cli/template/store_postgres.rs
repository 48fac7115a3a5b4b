//! The database that holds the runs.

use anyhow::Context;
use typed_sagas::PgStore;

/// Connects to `DATABASE_URL`, and creates the schema `saga` if necessary.
pub async fn open() -> anyhow::Result<PgStore> {
    let url = std::env::var("DATABASE_URL")
        .context("set DATABASE_URL to a URL such as postgres://user@host/database")?;
    let store = PgStore::open(&url).await;
    store.context("cannot open DATABASE_URL")
}
