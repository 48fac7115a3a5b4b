//! Starts, signals and cancels in a transaction of the caller's, in the application's own file.

use rusqlite::{Connection, TransactionBehavior};
use saga_core::decide::State;
use saga_core::store::Refused;
use saga_core::{CancelAnswer, Client, ClientError, RunOutcome};
use saga_faults::shop::{Paid, order, worker};
use saga_faults::{Act, FakeRemote, wait_until};
use saga_sqlite::{SqliteOptions, SqliteStore};
use std::sync::Arc;
use tempfile::TempDir;

fn shop() -> (TempDir, Connection, SqliteStore) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let own = Connection::open(&path).unwrap();
    own.execute_batch("CREATE TABLE orders (number); PRAGMA user_version = 99").unwrap();
    assert!(SqliteStore::open(&path).unwrap_err().to_string().contains("beside_other_tables"));
    (folder, own, SqliteOptions::file(path).beside_other_tables().open().unwrap())
}

fn number(own: &Connection, sql: &str) -> i64 {
    own.query_row(sql, [], |row| row.get(0)).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_row_the_run_and_the_signal_are_committed_together_or_not_at_all() {
    let (_folder, mut own, store) = shop();
    let engine = worker(store.clone(), &FakeRemote::default()).await.unwrap();
    for commits in [false, true] {
        let tx = own.transaction().unwrap();
        let run = engine.start(order(1, vec![])).key("a").inside(&store, &tx).unwrap();
        tx.execute("INSERT INTO orders VALUES (1)", []).unwrap();
        run.send(&tx, Paid::Cash).unwrap();
        let again = engine.start(order(1, vec![])).key("a").inside(&store, &tx).unwrap();
        assert_eq!((again.run(), run.is_new(), again.is_new()), (run.run(), true, false));
        let other = engine.start(order(2, vec![])).key("a").inside(&store, &tx);
        assert!(matches!(other, Err(ClientError::Refused(Refused::KeyTaken { other: "input", .. }))), "{other:?}");
        if commits {
            let outcome = run.commit(tx).unwrap().outcome().await.unwrap();
            assert_eq!(outcome, RunOutcome::Completed("1, 0 lines, Cash".to_owned()));
        } else {
            drop(tx);
        }
        for table in ["orders", "saga_runs", "saga_inbox"] {
            assert_eq!(number(&own, &format!("SELECT count(*) FROM {table}")), i64::from(commits), "{table}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancel_gets_the_answers_that_it_gets_outside_of_a_transaction() {
    let ((_folder, mut own, store), remote) = (shop(), FakeRemote::default());
    remote.always("unbook", Act::Refuse);
    let engine = worker(store.clone(), &remote).await.unwrap();
    let run = engine.start(order(1, vec![])).tenant("t").key("a").await.unwrap();
    for (state, answer) in [(State::Waiting, CancelAnswer::Accepted), (State::Review, CancelAnswer::AlreadyUnwinding)] {
        wait_until!(run.status().await.unwrap().state == state);
        let tx = own.transaction_with_behavior(TransactionBehavior::Immediate).unwrap();
        assert!(engine.find::<order>("a").inside(&store, &tx).unwrap().is_none());
        let found = engine.find::<order>("a").tenant("t").inside(&store, &tx).unwrap().unwrap();
        assert_eq!(found.cancel(&tx, "anna", "").unwrap(), answer);
        tx.commit().unwrap();
    }
}

#[tokio::test]
async fn a_transaction_that_cannot_take_the_run_is_refused_with_the_remedy() {
    let ((_folder, mut own, store), (_other_folder, mut other, _)) = (shop(), shop());
    let client = Client::new(Arc::new(store.clone()));
    let refusal = |tx: &Connection| client.start(order(1, vec![])).inside(&store, tx).unwrap_err().to_string();
    assert!(refusal(&own).contains("no open transaction"));
    assert!(refusal(&other.transaction().unwrap()).contains("in the file of the store"));
    let reading = own.transaction().unwrap();
    number(&reading, "SELECT count(*) FROM orders");
    client.start(order(2, vec![])).await.unwrap();
    assert!(refusal(&reading).contains("TransactionBehavior::Immediate"));
}

#[test]
fn the_application_keeps_the_header_of_its_file_and_tools_find_the_store() {
    let (folder, own, _store) = shop();
    assert_eq!((number(&own, "PRAGMA user_version"), number(&own, "PRAGMA application_id")), (99, 0));
    let open = || SqliteOptions::file(folder.path().join("shop.db")).existing().open();
    open().unwrap();
    own.execute("INSERT INTO saga_migrations VALUES (1000, 'later', 0)", []).unwrap();
    assert!(open().unwrap_err().to_string().contains("has schema 1000"));
}
