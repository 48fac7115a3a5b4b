//! The `saga outbox` commands.

use saga_core::outbox::{AfterFailure, Outbox};
use saga_core::store::TransactionalStore;
use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde_json::Value;
use std::process::Command;
use std::time::Duration;

const LEASE: Duration = Duration::from_secs(600);

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_letter_is_listed_retried_skipped_and_audited() {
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
    let (code, _, output) = saga(&["outbox", "list"]);
    assert!(code == 0 && output.contains("no undelivered messages"), "{output}");

    let mut transaction: SqliteTransaction = store.begin(LEASE).await.unwrap();
    for body in ["first", "second"] {
        transaction.publish("orders\u{1b}[2J", "order 7", body).unwrap();
    }
    transaction.execute_batch("COMMIT").unwrap();
    drop(transaction);
    let dead_letter_next = async || {
        let taken = store.take("", 9, LEASE).await.unwrap().remove(0);
        let dead = AfterFailure::Dead { holds_key: true };
        store.undelivered(taken.delivery(), "the broker takes at most 1 MiB".to_owned(), dead).await.unwrap();
        taken.id.to_string()
    };
    let first = dead_letter_next().await;
    let (_, listed, _) = saga(&["outbox", "list"]);
    assert!(listed.contains("later messages for order 7 wait") && listed.contains("takes at most 1 MiB"), "{listed}");
    assert!(!listed.contains('\u{1b}'), "{listed}");
    let (_, listed, _) = saga(&["outbox", "list", "--output", "json"]);
    let listed: Value = serde_json::from_str(&listed).unwrap();
    assert_eq!((&listed[0]["message"], &listed[0]["key"]), (&Value::from(first.as_str()), &Value::from("order 7")));

    let (code, output, _) = saga(&["store", "check"]);
    assert!(code == 4 && output.contains("dead letters: 1, see `saga outbox list`"), "{code} {output}");

    let (code, output, _) = saga(&["outbox", "retry", &first, "--dry-run"]);
    assert!(code == 0 && output.contains("would retry the message"), "{output}");
    assert_eq!(saga(&["outbox", "retry", &first, "--reason", "the limit is higher now"]).0, 0);
    assert_eq!(dead_letter_next().await, first, "the retried message keeps its position");
    let (code, _, stderr) = saga(&["outbox", "skip", &first, "--yes"]);
    assert!(code == 3 && stderr.contains("say why"), "{stderr}");
    let (code, _, stderr) = saga(&["outbox", "skip", &first, "--reason", "too late"]);
    assert!(code == 2 && stderr.contains("--yes"), "{stderr}");
    assert_eq!(saga(&["outbox", "skip", &first, "--reason", "too late", "--yes"]).0, 0);
    let (code, _, stderr) = saga(&["outbox", "skip", &first, "--reason", "too late", "--yes"]);
    assert!(code == 3 && stderr.contains("delivered or skipped already"), "{stderr}");
    assert_eq!(store.take("", 9, LEASE).await.unwrap()[0].body, b"second");

    let (_, records, _) = saga(&["audit", "list", "--output", "jsonl"]);
    let records: Vec<&str> = records.lines().collect();
    assert_eq!(records.len(), 4, "{records:?}");
    assert!(records[0].contains("retry_message") && records[0].contains("the limit is higher now"), "{}", records[0]);
    assert!(records[2].contains("skip_message") && records[2].contains("order 7"), "{}", records[2]);
}
