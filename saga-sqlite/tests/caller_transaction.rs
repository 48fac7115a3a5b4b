//! The caller's transaction in the application's own file. `tests/databases` has what all SQL stores share.

use rusqlite::Connection;
use saga_core::Client;
use saga_faults::shop::order;
use saga_sqlite::{SqliteOptions, SqliteStore};
use std::sync::Arc;
use tempfile::TempDir;

fn shop() -> (TempDir, Connection, SqliteStore) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let connection = Connection::open(&path).unwrap();
    connection.execute_batch("CREATE TABLE orders (number); PRAGMA user_version = 99").unwrap();
    assert!(SqliteStore::open(&path).unwrap_err().to_string().contains("beside_other_tables"));
    (folder, connection, SqliteOptions::file(path).beside_other_tables().open().unwrap())
}

fn query_number(connection: &Connection, sql: &str) -> i64 {
    connection.query_row(sql, [], |row| row.get(0)).unwrap()
}

#[tokio::test]
async fn a_run_starts_in_a_deferred_transaction_beside_other_tables() {
    let (_folder, mut connection, store) = shop();
    let tx = connection.transaction().unwrap();
    let run = Client::new(Arc::new(store.clone())).start(order(1, vec![])).in_transaction(&store, &tx).unwrap();
    run.commit(tx).unwrap();
    assert_eq!(query_number(&connection, "SELECT count(*) FROM saga_runs"), 1);
}

#[tokio::test]
async fn an_unsuitable_transaction_is_refused_with_a_hint() {
    let ((_folder, mut connection, store), (_other_folder, mut other, _)) = (shop(), shop());
    let client = Client::new(Arc::new(store.clone()));
    let refusal = |tx: &Connection| client.start(order(1, vec![])).in_transaction(&store, tx).unwrap_err().to_string();
    assert!(refusal(&connection).contains("no open transaction"));
    assert!(refusal(&other.transaction().unwrap()).contains("in the file of the store"));
    let reading = connection.transaction().unwrap();
    query_number(&reading, "SELECT count(*) FROM orders");
    client.start(order(2, vec![])).await.unwrap();
    assert!(refusal(&reading).contains("TransactionBehavior::Immediate"));
}

#[test]
fn a_shared_file_keeps_its_header_and_opens_as_existing() {
    let (folder, connection, _store) = shop();
    assert_eq!(
        (query_number(&connection, "PRAGMA user_version"), query_number(&connection, "PRAGMA application_id")),
        (99, 0)
    );
    let open = || SqliteOptions::file(folder.path().join("shop.db")).existing().open();
    open().unwrap();
    connection.execute("INSERT INTO saga_migrations VALUES (1000, 'later', 0)", []).unwrap();
    assert!(open().unwrap_err().to_string().contains("has schema 1000"));
}
