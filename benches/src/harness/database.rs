//! A temporary database for one benchmark, which other processes can also open.

use crate::Result;
use saga_cluster::Cluster;
use saga_core::store::{MemoryStore, OperatorStore};
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use serde::Serialize;
use std::fmt;
use std::sync::Arc;
use tempfile::TempDir;

/// PostgreSQL settings that are large enough to avoid checkpoints during a measurement.
pub(crate) const SETTINGS: [&str; 3] = ["shared_buffers=512MB", "max_wal_size=4GB", "max_connections=200"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StoreKind {
    Memory,
    Sqlite,
    Postgres,
}

impl StoreKind {
    pub(crate) const ALL: [StoreKind; 3] = [StoreKind::Memory, StoreKind::Sqlite, StoreKind::Postgres];
    pub(crate) const DURABLE: [StoreKind; 2] = [StoreKind::Sqlite, StoreKind::Postgres];
}

impl fmt::Display for StoreKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

pub(crate) enum Database {
    Memory(Arc<MemoryStore>),
    Sqlite(TempDir),
    Postgres(Cluster),
}

impl Database {
    pub(crate) fn new(kind: StoreKind) -> Result<Database> {
        Ok(match kind {
            StoreKind::Memory => Database::Memory(Arc::new(MemoryStore::new())),
            StoreKind::Sqlite => Database::Sqlite(tempfile::tempdir()?),
            StoreKind::Postgres => Database::Postgres(Cluster::with(&SETTINGS)?),
        })
    }

    /// Creates another database of the same kind.
    pub(crate) fn another(&self) -> Result<Database> {
        Database::new(match self {
            Database::Memory(_) => StoreKind::Memory,
            Database::Sqlite(_) => StoreKind::Sqlite,
            Database::Postgres(_) => StoreKind::Postgres,
        })
    }

    /// Returns the file path or URL.
    pub(crate) fn address(&self) -> Result<String> {
        match self {
            Database::Memory(_) => Err("another process cannot open the memory store: use sqlite or postgres".into()),
            Database::Sqlite(folder) => Ok(folder.path().join("sagas.db").display().to_string()),
            Database::Postgres(cluster) => Ok(cluster.url()),
        }
    }

    pub(crate) async fn open(&self) -> Result<Arc<dyn OperatorStore>> {
        match self {
            Database::Memory(store) => Ok(store.clone()),
            _ => open(&self.address()?).await,
        }
    }
}

pub(crate) async fn open(address: &str) -> Result<Arc<dyn OperatorStore>> {
    if address.starts_with("postgres") {
        return Ok(Arc::new(PgStore::open(address).await?));
    }
    Ok(Arc::new(SqliteStore::open(address)?))
}
