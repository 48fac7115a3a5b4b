//! A temporary database for one benchmark, which other processes can also open.

use crate::Result;
use saga_cluster::{Cluster, MySqlServer};
use saga_core::store::{MemoryStore, OperatorStore};
use saga_mysql::MySqlStore;
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use serde::Serialize;
use std::fmt;
use std::sync::Arc;
use tempfile::TempDir;

/// PostgreSQL settings that are large enough to avoid checkpoints during a measurement.
pub(crate) const SETTINGS: [&str; 3] = ["shared_buffers=512MB", "max_wal_size=4GB", "max_connections=200"];

/// Each server's own defaults for the settings that [`MySqlServer`] reduces in order to start quickly.
const MARIADB_DEFAULTS: [&str; 1] = ["loose-innodb-log-file-size=96M"];
const MYSQL_DEFAULTS: [&str; 2] = ["innodb-redo-log-capacity=100M", "performance-schema=ON"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StoreKind {
    Memory,
    Sqlite,
    Postgres,
    /// MariaDB, or the server in `SAGA_MYSQL`.
    MySql,
}

impl StoreKind {
    pub(crate) const ALL: [StoreKind; 4] =
        [StoreKind::Memory, StoreKind::Sqlite, StoreKind::Postgres, StoreKind::MySql];
    pub(crate) const DURABLE: [StoreKind; 3] = [StoreKind::Sqlite, StoreKind::Postgres, StoreKind::MySql];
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
    MySql(MySqlServer),
}

impl Database {
    pub(crate) fn new(kind: StoreKind) -> Result<Database> {
        Ok(match kind {
            StoreKind::Memory => Database::Memory(Arc::new(MemoryStore::new())),
            StoreKind::Sqlite => Database::Sqlite(tempfile::tempdir()?),
            StoreKind::Postgres => Database::Postgres(Cluster::with(&SETTINGS)?),
            StoreKind::MySql => Database::MySql(start_mysql()?),
        })
    }

    /// Creates another database of the same kind.
    pub(crate) fn another(&self) -> Result<Database> {
        Database::new(match self {
            Database::Memory(_) => StoreKind::Memory,
            Database::Sqlite(_) => StoreKind::Sqlite,
            Database::Postgres(_) => StoreKind::Postgres,
            Database::MySql(_) => StoreKind::MySql,
        })
    }

    /// Returns the file path or URL.
    pub(crate) fn address(&self) -> Result<String> {
        match self {
            Database::Memory(_) => {
                Err("another process cannot open the memory store: use sqlite, postgres or mysql".into())
            }
            Database::Sqlite(folder) => Ok(folder.path().join("sagas.db").display().to_string()),
            Database::Postgres(cluster) => Ok(cluster.url()),
            Database::MySql(server) => Ok(server.url()),
        }
    }

    pub(crate) async fn open(&self) -> Result<Arc<dyn OperatorStore>> {
        match self {
            Database::Memory(store) => Ok(store.clone()),
            _ => open(&self.address()?).await,
        }
    }
}

/// Starts MariaDB or MySQL with its default settings.
pub(crate) fn start_mysql() -> Result<MySqlServer> {
    // Only a started server tells which of the two it is. MySQL accepts MariaDB's settings, but not the reverse.
    let server = MySqlServer::with(&MARIADB_DEFAULTS)?;
    Ok(if server.is_mariadb() { server } else { MySqlServer::with(&MYSQL_DEFAULTS)? })
}

pub(crate) async fn open(address: &str) -> Result<Arc<dyn OperatorStore>> {
    if address.starts_with("postgres") {
        return Ok(Arc::new(PgStore::open(address).await?));
    }
    if address.starts_with("mysql://") {
        return Ok(Arc::new(MySqlStore::open(address).await?));
    }
    Ok(Arc::new(SqliteStore::open(address)?))
}
