//! Runs every query of `SCHEMA.md` on a store with runs of every kind, and checks the results.

use crate::common::{self, TestStore, head_in, new_entry, new_run};
use rusqlite::Connection;
use rusqlite::types::ValueRef;
use saga_core::decide::State;
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{Append, Due, LeaseAction, QuarantineRequest, ReviewChange, Store, WorkerId, Write};
use saga_core::{journal::Reason, store::rules};
use saga_faults::person;
use std::sync::Arc;
use std::time::Duration;

fn queries() -> Vec<String> {
    let parts = saga_sqlite::SCHEMA.split("```sql\n").skip(1);
    parts.filter_map(|fragment| fragment.split("```").next()).map(str::to_owned).collect()
}

/// Runs a query and returns its rows as text.
fn query_text(connection: &Connection, sql: &str) -> String {
    let mut statement = connection.prepare(sql).unwrap_or_else(|error| panic!("{sql}: {error}"));
    let columns = statement.column_count();
    let mut rows = statement.query([]).unwrap();
    let mut text = String::new();
    while let Some(row) = rows.next().unwrap_or_else(|error| panic!("{sql}: {error}")) {
        for column in 0..columns {
            text += &match row.get_ref(column).unwrap() {
                ValueRef::Text(bytes) | ValueRef::Blob(bytes) => format!("{}|", String::from_utf8_lossy(bytes)),
                ValueRef::Integer(number) => format!("{number}|"),
                other => format!("{other:?}|"),
            };
        }
        text.push('\n');
    }
    text
}

/// Creates a run with a failed undo and a corrupt entry, an ended run, a quarantined run and a due run.
async fn create_incident(db: &TestStore) {
    let entry = |kind, json: &str| new_entry(kind, Some(0), Some("charge"), json.as_bytes());
    let run = db.leased("order-1").await;
    let report = r#"{"class":"transient","reference":"pay_17","message":"the gateway is down"}"#;
    let mut review = rules::set_aside_review(
        run,
        "approval",
        "editors",
        Reason::UndoFailed,
        "refund refused",
        saga_core::Timestamp(0),
    );
    review.review = 1;
    let entries = vec![
        entry("step_intended", r#"{"step_intended":{"call":0,"step":"charge","inputs":"[]"}}"#),
        entry("attempt_failed", &format!(r#"{{"attempt_failed":{{"call":0,"phase":"forward","report":{report}}}}}"#)),
        entry("attempt_started", r#"{"attempt_started":{"call":0,"phase":"forward","attempt":2}}"#),
        entry("step_done", r#"{"step_done":{"call":0,"output":"1","by":"reply"}}"#),
        entry("attempt_started", r#"{"attempt_started":{"call":0,"phase":"undo","attempt":1}}"#),
        entry("attempt_failed", "this is \0 not JSON \u{fffd}"),
    ];
    let append = Append {
        entries,
        head: head_in(State::Review),
        reviews: vec![ReviewChange::Open(Box::new(review))],
        then: LeaseAction::Release(Due::Never),
        ..common::append(run, 1)
    };
    db.accepted(Write::Append(append)).await;
    let ended = db.leased("order-2").await;
    db.accepted(Write::Append(Append { head: head_in(State::Completed), ..common::append(ended, 1) })).await;
    let broken = db.leased("order-3").await;
    let request = QuarantineRequest {
        run: broken,
        fence: Some(1),
        reason: Reason::JournalBroken,
        cause: "the journal has a gap".to_owned(),
    };
    db.store.quarantine(request, Duration::from_secs(600)).await.unwrap().unwrap();
    db.accepted(Write::Create(new_run("order-4"))).await;
    db.accepted(Write::Post(common::signal(run))).await;
}

/// The expected row count and a fragment of the output for each `SELECT` of the document, in order.
const EXPECTED: &[(usize, &str)] = &[
    (4, "order-1|review|"),
    (3, "approval|1|review|1|"),
    (8, "|step_done|charge|"),
    (2, "0|charge|attempt failed|2|0|1|"),
    (1, "order-1|review|shipping|"),
    (2, "|undo_failed|"),
    (2, "editors|approval|"),
    (1, "|ANNA|note|I called the bank|"),
    (1, "|refund refused|"),
    (2, "|0|pack|sent|"),
    (1, "|signal|"),
    (1, "w0|1|0|"),
    (1, "|approval v1|"),
    (1, "|order-3|running|the journal has a gap|"),
    (1, "approval|2|"),
    (1, "order-4|approval|2|Null|3|"),
];

/// Adds data for the other queries: a child with a step in flight, a note, a worker, a crash loop of an unknown
/// version, and an old run.
async fn extend_incident(db: &TestStore) {
    let (parent, child) = (db.store.find("", "order-1").await.unwrap().unwrap(), db.leased("order-5").await);
    let entries = vec![new_entry("step_intended", Some(0), Some("pack"), b"{}")];
    db.accepted(Write::Append(Append { entries, ..common::append(child, 1) })).await;
    let body = format!(r#"{{"step_intended":{{"call":1,"child":"{child}"}}}}"#);
    let entries = vec![new_entry("step_intended", Some(1), Some("shipping"), body.as_bytes())];
    let changes = "UPDATE saga_runs SET version = 2, claims = 3 WHERE key = 'order-4';
                   UPDATE saga_runs SET updated = 0 WHERE key = 'order-2'";
    db.sql().execute_batch(changes).unwrap();
    db.store.enroll(&WorkerId("w0".to_owned()), vec![common::definition()], Duration::from_secs(60)).await.unwrap();
    let fence = common::claim(&db.store, "w0", 1).await[0].row.fence;
    let (head, then) = (head_in(State::Review), LeaseAction::Release(Due::Never));
    db.accepted(Write::Append(Append { entries, fence, head, then, ..common::append(parent.run, parent.length) }))
        .await;
    let anna = OperatorClient::new(Arc::new(db.store.clone())).operator(person("anna", Role::Operator));
    assert!(anna.note(parent.run, None, "I called the bank").await.unwrap().is_accepted());
}

#[tokio::test]
async fn every_documented_query_returns_the_expected_rows() {
    let db = TestStore::open();
    create_incident(&db).await;
    extend_incident(&db).await;
    let connection = db.sql();
    let (selects, changes): (Vec<_>, Vec<_>) = queries().into_iter().partition(|sql| sql.starts_with("SELECT"));
    assert_eq!(selects.len(), EXPECTED.len());
    for (sql, (count, fragment)) in selects.iter().zip(EXPECTED) {
        let rows = query_text(&connection, sql);
        assert!(
            rows.lines().count() == *count && rows.contains(fragment),
            "{sql}expected {count} with {fragment}:\n{rows}"
        );
    }
    let copy = db.folder.path().join("copy.db");
    for sql in changes {
        let sql = sql.replace("copy.db", copy.to_str().unwrap()).replace("order-1", "order-3");
        connection.execute_batch(&sql).unwrap_or_else(|error| panic!("{sql}: {error}"));
    }
    let quarantined = db.store.find("", "order-3").await.unwrap().unwrap();
    assert!(quarantined.due.unwrap() <= db.store.now().await.unwrap(), "the quarantined run is due again");
    assert_eq!(db.store.find("", "order-2").await.unwrap(), None, "the old run is deleted");
    assert!(saga_sqlite::SqliteStore::open(copy).unwrap().find("", "order-1").await.unwrap().is_some());
}

#[tokio::test]
async fn the_views_show_what_happened() {
    let db = TestStore::open();
    create_incident(&db).await;
    let connection = Connection::open(&db.path).unwrap();
    let steps = query_text(&connection, "SELECT step, status, attempts, undo_attempts FROM saga_steps");
    assert_eq!(steps, "charge|attempt failed|2|1|\n");
    let text = |sql: &str| connection.query_row(sql, [], |row| row.get::<_, Option<String>>(0)).unwrap();
    assert_eq!(text("SELECT undo_error FROM saga_compensation_failures").as_deref(), Some("refund refused"));
    assert_eq!(
        text("SELECT quarantined FROM saga_runs_readable WHERE key = 'order-3'").as_deref(),
        Some("the journal has a gap")
    );
    assert_eq!(text("SELECT due FROM saga_runs_readable WHERE key = 'order-2'"), None);
    let row = db.store.find("", "order-4").await.unwrap().unwrap();
    assert_eq!(text("SELECT created FROM saga_runs_readable WHERE key = 'order-4'"), Some(row.created.to_string()));
}

#[tokio::test]
async fn deleting_a_run_cascades_to_its_journal_inbox_and_reviews() {
    let db = TestStore::open();
    create_incident(&db).await;
    let connection = Connection::open(&db.path).unwrap();
    connection.execute_batch("PRAGMA foreign_keys = ON; DELETE FROM saga_runs").unwrap();
    for table in ["saga_journal", "saga_inbox", "saga_reviews"] {
        let left: i64 = connection.query_row(&format!("SELECT count(*) FROM {table}"), [], |row| row.get(0)).unwrap();
        assert_eq!(left, 0, "{table}");
    }
}
