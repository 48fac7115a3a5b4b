//! A store that successive cases share. Clearing a store is much faster than creating and opening a new one.

use saga_core::store::Store;
use saga_crash::store::Address;
use sqlx::{AssertSqlSafe, Connection, Executor, MySqlConnection, PgConnection};
use std::sync::Arc;
use tempfile::TempDir;

pub(crate) struct ReusedStore {
    pub(super) address: Address,
    pub(super) store: Arc<dyn Store>,
    /// Holds the SQLite file.
    _folder: TempDir,
}

impl ReusedStore {
    /// Creates a store in a new PostgreSQL schema or MySQL database, or in a SQLite file if there is no server.
    pub(crate) async fn create(server: Option<&str>) -> ReusedStore {
        let name = format!("saga_{}", uuid::Uuid::new_v4().simple());
        let folder = tempfile::tempdir().unwrap();
        let address = match server {
            Some(url) => Address { schema: Some(name.clone()), ..Address::new(url) },
            None => Address::new(folder.path().join(&name).to_str().unwrap()),
        };
        if is_mysql(&address) {
            execute(&address, format!("CREATE DATABASE {name}")).await;
        }
        ReusedStore { store: address.open().await.unwrap(), address, _folder: folder }
    }

    /// Deletes the runs and the workers.
    pub(super) async fn clear(&self) {
        // The other stores delete the dependent rows through foreign keys, which the MySQL store does not have.
        let dependent = ["journal", "journal_terms", "inbox", "reviews", "assignments", "worker_definitions"];
        let tables = ["runs", "workers"].into_iter().chain(dependent.into_iter().filter(|_| is_mysql(&self.address)));
        let schema = self.address.schema.as_deref().unwrap_or("main");
        execute(&self.address, tables.map(|table| format!("DELETE FROM {schema}.saga_{table};")).collect()).await;
    }
}

fn is_mysql(address: &Address) -> bool {
    address.store.starts_with("mysql://")
}

async fn execute(address: &Address, statements: String) {
    if is_mysql(address) {
        let mut connection = MySqlConnection::connect(&address.store).await.unwrap();
        connection.execute(AssertSqlSafe(statements)).await.unwrap();
        connection.close().await.unwrap();
    } else if address.store.starts_with("postgres://") {
        let mut connection = PgConnection::connect(&address.store).await.unwrap();
        connection.execute(AssertSqlSafe(statements)).await.unwrap();
        connection.close().await.unwrap();
    } else {
        let connection = rusqlite::Connection::open(&address.store).unwrap();
        connection.execute_batch(&format!("PRAGMA foreign_keys = ON; {statements}")).unwrap();
    }
}
