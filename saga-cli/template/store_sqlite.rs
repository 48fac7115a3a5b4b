//! The database that holds the runs.

use anyhow::Context;
use typed_sagas::SqliteStore;

/// Opens the file in `DATABASE_FILE`, and creates it if necessary.
pub async fn open() -> anyhow::Result<SqliteStore> {
    let path = std::env::var("DATABASE_FILE").unwrap_or_else(|_| "sagas.db".into());
    SqliteStore::open(&path).with_context(|| format!("cannot open {path}"))
}
