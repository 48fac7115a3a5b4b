//! `saga audit verify` on records that were tampered with in the database.

use super::{Cli, order};
use saga_core::Client;
use saga_sqlite::SqliteStore;
use saga_sqlite::rusqlite::Connection;
use std::sync::Arc;

#[tokio::test(flavor = "multi_thread")]
async fn verify_finds_a_changed_or_missing_record() {
    for (change, found) in [
        ("UPDATE saga_audit SET text = replace(text, 'second', 'other')", "record 2 does not follow record 1"),
        ("UPDATE saga_audit SET text = replace(text, 'third', 'other')", "record 3 does not follow record 2"),
        ("DELETE FROM saga_audit WHERE number = 1", "record 2 does not follow record 0"),
        ("DELETE FROM saga_audit WHERE number = 2", "record 3 does not follow record 1"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("sagas.db");
        let client = Client::new(Arc::new(SqliteStore::open(&path).unwrap()));
        let saga = Cli { store: path.to_str().unwrap().to_owned() };
        client.start(order("4111".to_owned(), 1)).key("a").await.unwrap();
        for note in ["first", "second", "third"] {
            saga.json(&["run", "note", "a", note]);
        }
        assert_eq!(saga.json(&["audit", "verify"])["entries"], 3);
        let sql = Connection::open(&path).unwrap();
        sql.execute_batch("DROP TRIGGER saga_audit_is_not_changed; DROP TRIGGER saga_audit_is_not_removed").unwrap();
        sql.execute_batch(change).unwrap();
        let (code, printed, stderr) = saga.run(&["audit", "verify"]);
        assert!(code == 3 && printed.is_empty() && stderr.contains(found), "{change}: {code} {printed} {stderr}");
    }
}
