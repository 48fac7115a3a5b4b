//! Messages that could not be delivered, looked after with the `saga` command.

use saga_core::outbox::{AfterFailure, Outbox};
use saga_core::store::TransactionalStore;
use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde_json::Value;
use std::process::Command;
use std::time::Duration;

const HOLD: Duration = Duration::from_secs(600);

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_letter_is_listed_retried_and_skipped_and_the_record_says_by_whom() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let store = SqliteStore::open(&path).unwrap();
    let saga = |arguments: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_saga"));
        command.args(arguments).env("SAGA_STORE", &path).env("SAGA_ACTOR", "anna");
        let output = command.output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    };
    let (code, _, said) = saga(&["outbox", "list"]);
    assert!(code == 0 && said.contains("no message waits"), "{said}");

    let mut transaction: SqliteTransaction = store.begin(HOLD).await.unwrap();
    for body in ["first", "second"] {
        transaction.publish("orders\u{1b}[2J", "order 7", body).unwrap();
    }
    transaction.execute_batch("COMMIT").unwrap();
    drop(transaction);
    let die = async || {
        let taken = store.take("", 9, HOLD).await.unwrap().remove(0);
        let dead = AfterFailure::Dead { holds_key: true };
        store.undelivered(taken.delivery(), "the broker takes at most 1 MiB".to_owned(), dead).await.unwrap();
        taken.id.to_string()
    };
    let first = die().await;
    let (_, listed, _) = saga(&["outbox", "list"]);
    assert!(listed.contains("its key waits") && listed.contains("takes at most 1 MiB"), "{listed}");
    assert!(!listed.contains('\u{1b}'), "{listed}");
    let (_, listed, _) = saga(&["outbox", "list", "--output", "json"]);
    let listed: Value = serde_json::from_str(&listed).unwrap();
    assert_eq!((&listed[0]["message"], &listed[0]["key"]), (&Value::from(first.as_str()), &Value::from("order 7")));

    let (code, said, _) = saga(&["store", "check"]);
    assert!(code == 4 && said.contains("dead letters: 1, see `saga outbox list`"), "{code} {said}");

    let (code, said, _) = saga(&["outbox", "retry", &first, "--dry-run"]);
    assert!(code == 0 && said.contains("have a relay send"), "{said}");
    assert_eq!(saga(&["outbox", "retry", &first, "--reason", "the limit is higher now"]).0, 0);
    assert_eq!(die().await, first, "it goes first");
    let (code, _, why) = saga(&["outbox", "skip", &first, "--yes"]);
    assert!(code == 3 && why.contains("say why"), "{why}");
    let (code, _, why) = saga(&["outbox", "skip", &first, "--reason", "too late"]);
    assert!(code == 2 && why.contains("--yes"), "{why}");
    assert_eq!(saga(&["outbox", "skip", &first, "--reason", "too late", "--yes"]).0, 0);
    let (code, _, why) = saga(&["outbox", "skip", &first, "--reason", "too late", "--yes"]);
    assert!(code == 3 && why.contains("delivered or skipped already"), "{why}");
    assert_eq!(store.take("", 9, HOLD).await.unwrap()[0].body, b"second");

    let (_, record, _) = saga(&["audit", "list", "--output", "jsonl"]);
    let record: Vec<&str> = record.lines().collect();
    assert_eq!(record.len(), 4, "{record:?}");
    assert!(record[0].contains("retry_message") && record[0].contains("the limit is higher now"), "{}", record[0]);
    assert!(record[2].contains("skip_message") && record[2].contains("order 7"), "{}", record[2]);
}
