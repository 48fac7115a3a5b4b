//! The outbox on a database server, where several steps write at once. Only the stores of servers include this file.

use crate::database::Database;
use crate::databases::messages::{LONG, OpenStep, write};
use saga_core::outbox::{Message, Outbox, conformance};
use std::time::Duration;

/// One transaction starts first and commits last. Its message is not skipped, and no later message of its key overtakes
/// it.
#[tokio::test(flavor = "multi_thread")]
async fn a_late_commit_is_neither_skipped_nor_overtaken() {
    let db = Database::open().await;
    let store = &db.store;
    let late = OpenStep::publishing(store, &[("a", "first")]).await;
    write(store, &[("b", "beside")]).await;
    let second = tokio::spawn({
        let store = store.clone();
        async move { write(&store, &[("a", "second")]).await }
    });
    tokio::time::sleep(Duration::from_millis(200)).await;
    let bodies = |messages: Vec<Message>| -> Vec<String> {
        messages.into_iter().map(|message| String::from_utf8(message.body).unwrap()).collect()
    };
    assert_eq!(bodies(store.take("", 9, LONG).await.unwrap()), ["beside"]);
    assert!(!second.is_finished(), "a writer waits for the key's previous writer");
    late.commit().await;
    second.await.unwrap();
    let first = store.take("", 9, LONG).await.unwrap();
    store.delivered(first.iter().map(Message::delivery).collect()).await.unwrap();
    assert_eq!(bodies(first), ["first"]);
    assert_eq!(bodies(store.take("", 9, LONG).await.unwrap()), ["second"]);
}

/// A step that has published and is still running, or whose worker is lost, must not block the relay.
#[tokio::test(flavor = "multi_thread")]
async fn open_step_does_not_block_deliveries() {
    let db = Database::open().await;
    let store = &db.store;
    write(store, &[("a", "first")]).await;
    let taken = store.take("", 9, LONG).await.unwrap();
    let open = OpenStep::publishing(store, &[("a", "second")]).await;
    let delivered = store.delivered(taken.iter().map(Message::delivery).collect());
    tokio::time::timeout(Duration::from_secs(10), delivered).await.unwrap().unwrap();
    open.commit().await;
    assert_eq!(store.take("", 9, LONG).await.unwrap().len(), 1, "the second message is not lost with its key");
}

/// Writers lock a row for each key. Such rows must not pile up.
#[tokio::test(flavor = "multi_thread")]
async fn no_key_is_kept_without_messages() {
    let db = Database::open().await;
    let write = async |key: &str| write(&db.store, &[(key, "body")]).await;
    conformance::check(&db.store, &write).await.unwrap();
    conformance::dead_letters(&db.store, &write).await.unwrap();
    assert_eq!(db.count("saga_outbox_keys").await, 0);
    crate::databases::outbox::deliver_the_messages_of_many_runs(&db).await;
    assert_eq!(db.count("saga_outbox_keys").await, 0);
}
