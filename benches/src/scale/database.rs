//! A temporary database for one benchmark, which other processes can also open.

use crate::Result;
use saga_cluster::Cluster;
use saga_core::store::OperatorStore;
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use std::sync::Arc;
use tempfile::TempDir;

pub(crate) const DATABASES: [&str; 2] = ["sqlite", "postgres"];

pub(crate) struct Database {
    kind: &'static str,
    folder: TempDir,
    cluster: Option<Cluster>,
}

impl Database {
    pub(crate) fn new(kind: &'static str) -> Result<Database> {
        let cluster = if kind == "postgres" { Some(Cluster::with(&crate::comparison::SETTINGS)?) } else { None };
        Ok(Database { kind, folder: tempfile::tempdir()?, cluster })
    }

    /// Creates another database of the same kind.
    pub(crate) fn another(&self) -> Result<Database> {
        Database::new(self.kind)
    }

    /// Returns the file path or URL.
    pub(crate) fn address(&self) -> String {
        self.cluster.as_ref().map_or_else(|| self.folder.path().join("sagas.db").display().to_string(), Cluster::url)
    }

    pub(crate) async fn open(&self) -> Result<Arc<dyn OperatorStore>> {
        open(&self.address()).await
    }
}

pub(crate) async fn open(address: &str) -> Result<Arc<dyn OperatorStore>> {
    if address.starts_with("postgres") {
        return Ok(Arc::new(PgStore::open(address).await?));
    }
    Ok(Arc::new(SqliteStore::open(address)?))
}
