//! Starts, signals and cancels inside the caller's transaction, in the application's own file.

use rusqlite::{Connection, TransactionBehavior};
use saga_core::blobs::{Blobs, MemoryBlobs};
use saga_core::decide::State;
use saga_core::store::Refused;
use saga_core::{CancelResult, Client, ClientError, RunOutcome};
use saga_faults::shop::{Line, Paid, order, worker};
use saga_faults::{Act, FakeRemote, wait_until};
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

#[tokio::test(flavor = "multi_thread")]
async fn a_start_and_a_signal_commit_with_the_callers_rows() {
    let (_folder, mut connection, store) = shop();
    let engine = worker(store.clone(), &FakeRemote::default()).await.unwrap();
    for commits in [false, true] {
        let tx = connection.transaction().unwrap();
        let run = engine.start(order(1, vec![])).key("a").in_transaction(&store, &tx).unwrap();
        tx.execute("INSERT INTO orders VALUES (1)", []).unwrap();
        run.send(&tx, Paid::Cash).unwrap();
        let again = engine.start(order(1, vec![])).key("a").in_transaction(&store, &tx).unwrap();
        assert_eq!((again.id(), run.is_new(), again.is_new()), (run.id(), true, false));
        let other = engine.start(order(2, vec![])).key("a").in_transaction(&store, &tx);
        assert!(matches!(other, Err(ClientError::Refused(Refused::KeyTaken { other: "input", .. }))), "{other:?}");
        if commits {
            let outcome = run.commit(tx).unwrap().outcome().await.unwrap();
            assert_eq!(outcome, RunOutcome::Completed("1, 0 lines, Cash".to_owned()));
        } else {
            drop(tx);
        }
        for table in ["orders", "saga_runs", "saga_inbox"] {
            assert_eq!(
                query_number(&connection, &format!("SELECT count(*) FROM {table}")),
                i64::from(commits),
                "{table}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancel_has_the_same_results_inside_a_transaction() {
    let ((_folder, mut connection, store), remote) = (shop(), FakeRemote::default());
    remote.always("unbook", Act::Refuse);
    let engine = worker(store.clone(), &remote).await.unwrap();
    let run = engine.start(order(1, vec![])).tenant("t").key("a").await.unwrap();
    for (state, answer) in [(State::Waiting, CancelResult::Accepted), (State::Review, CancelResult::AlreadyUnwinding)] {
        wait_until!(run.status().await.unwrap().state == state);
        let tx = connection.transaction_with_behavior(TransactionBehavior::Immediate).unwrap();
        assert!(engine.find::<order>("a").in_transaction(&store, &tx).unwrap().is_none());
        let found = engine.find::<order>("a").tenant("t").in_transaction(&store, &tx).unwrap().unwrap();
        assert_eq!(found.cancel(&tx, "anna", "").unwrap(), answer);
        tx.commit().unwrap();
    }
}

#[tokio::test]
async fn or_existing_reports_another_input_inside_a_transaction() {
    let (_folder, mut connection, store) = shop();
    let client = Client::new(Arc::new(store.clone())).with_blobs(Blobs::new(MemoryBlobs::default()).above(100));
    let start = |key, number, lines| client.start(order(number, lines)).key(key).or_existing();
    start("small", 1, vec![]).await.unwrap();
    start("in a blob", 1, vec![Line { name: "x".repeat(200), count: None }]).await.unwrap();
    assert!(start("small", 2, vec![]).await.unwrap().input_differs());
    let tx = connection.transaction().unwrap();
    for (key, number, expected) in [
        ("new", 1, (true, false)),
        ("new", 2, (false, true)),
        ("small", 1, (false, false)),
        ("small", 2, (false, true)),
        ("in a blob", 1, (false, true)),
    ] {
        let run = start(key, number, vec![]).in_transaction(&store, &tx).unwrap();
        assert_eq!((run.is_new(), run.input_differs()), expected, "{key}, {number}");
    }
    tx.commit().unwrap();
    assert_eq!(query_number(&connection, "SELECT count(*) FROM saga_runs"), 3);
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
