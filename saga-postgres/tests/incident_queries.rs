//! The SQL views and the book's queries for investigating an incident.

use crate::common::{
    self, append, commit_one, definition, head_in, leased_run, new_run, query_number, run_sql, worker,
};
use saga_cluster::Cluster;
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::store::{
    Append, Due, LeaseAction, NewEntry, NewRun, ReviewChange, Store, TransactionalStore, Write, rules,
};
use saga_core::{CallNumber, Timestamp};
use saga_postgres::PgStore;
use sqlx::{AssertSqlSafe, Connection, PgConnection, Row};

async fn text(url: &str, sql: &str) -> Option<String> {
    let mut connection = PgConnection::connect(url).await.unwrap();
    sqlx::query(AssertSqlSafe(sql.to_owned())).fetch_one(&mut connection).await.unwrap().try_get(0).unwrap()
}

fn entry(kind: &'static str, body: &str) -> NewEntry {
    NewEntry { kind, call: Some(CallNumber(0)), step: Some("charge".to_owned()), body: body.as_bytes().to_vec() }
}

/// Creates a run whose undo has failed.
async fn incident(store: &PgStore) {
    let run = leased_run(store, "order-1").await;
    let report = r#"{"class":"transient","reference":"pay_17","message":"the gateway is down"}"#;
    let mut review =
        rules::set_aside_review(run, "approval", "editors", Reason::UndoFailed, "refund refused", Timestamp(0));
    review.review = 1;
    let entries = vec![
        entry("step_intended", r#"{"step_intended":{"call":0,"step":"charge","inputs":"[]"}}"#),
        entry("attempt_failed", &format!(r#"{{"attempt_failed":{{"call":0,"phase":"forward","report":{report}}}}}"#)),
        entry("attempt_started", r#"{"attempt_started":{"call":0,"phase":"forward","attempt":2}}"#),
        entry("step_done", r#"{"step_done":{"call":0,"output":"1","by":"reply"}}"#),
        entry("attempt_started", r#"{"attempt_started":{"call":0,"phase":"undo","attempt":1}}"#),
    ];
    let in_review = Append {
        entries,
        head: head_in(State::Review),
        reviews: vec![ReviewChange::Open(Box::new(review))],
        then: LeaseAction::Release(Due::Never),
        ..append(run, 1)
    };
    commit_one(store, Write::Append(in_review)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_views_show_what_happened() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    incident(&store).await;
    let step = "concat_ws(' ', step, status, attempts, checks, undo_attempts, error, reference)";
    let shown = text(&url, &format!("SELECT {step} FROM saga.saga_steps")).await;
    assert_eq!(shown.as_deref(), Some("charge sent 2 0 1 the gateway is down pay_17"));
    let failure = "concat_ws(' ', key, step, owner, undo_error)";
    let shown = text(&url, &format!("SELECT {failure} FROM saga.saga_compensation_failures")).await;
    assert_eq!(shown.as_deref(), Some("order-1 editors refund refused"));
    run_sql(&url, r"UPDATE saga.saga_journal SET body = '\xff00' WHERE kind = 'attempt_failed'").await;
    let shown = text(&url, "SELECT error FROM saga.saga_steps").await;
    assert_eq!(shown, None, "a corrupt entry is skipped without failing the view");
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_a_run_deletes_its_dependent_rows() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    incident(&store).await;
    run_sql(&url, "DELETE FROM saga.saga_runs").await;
    for table in ["saga_journal", "saga_inbox", "saga_reviews"] {
        assert_eq!(query_number(&url, &format!("SELECT count(*) FROM saga.{table}")).await, 0, "{table}");
    }
}

/// Each query of the book, the columns to compare, and the expected rows.
const QUERIES: &[(&str, &str, &[&str])] = &[
    (
        include_str!("queries/overview.sql"),
        "saga, version, state, runs, due_without_worker",
        &["approval 1 running 2 1", "approval 1 review 1 0"],
    ),
    (include_str!("queries/late.sql"), "saga, key, state, late_by > '59 minutes'", &["approval order-2 running t"]),
    (
        include_str!("queries/reviews.sql"),
        "owner, reason, saga, key, review, last_answer",
        &["editors undo_failed approval order-1 1 refund refused"],
    ),
    (
        include_str!("queries/undo_failures.sql"),
        "owner, saga, key, undo_error",
        &["editors approval order-1 refund refused"],
    ),
    (
        include_str!("queries/failing_steps.sql"),
        "saga, step, error, runs, attempts",
        &["approval charge the gateway is down 1 1"],
    ),
    (
        include_str!("queries/one_run.sql"),
        "sequence, kind, step",
        &[
            "1 started",
            "2 step_intended charge",
            "3 attempt_failed charge",
            "4 attempt_started charge",
            "5 step_done charge",
            "6 attempt_started charge",
        ],
    ),
    (include_str!("queries/versions.sql"), "saga, version, open_runs, workers", &["approval 1 3 1"]),
    (include_str!("queries/outbox.sql"), "topic, messages, most_tries", &["kitchen 2 0"]),
    (
        include_str!("queries/after_restore.sql"),
        "key, state, last_step",
        &["order-3 running charge", "order-2 running", "order-1 review charge"],
    ),
];

#[tokio::test(flavor = "multi_thread")]
async fn book_queries_return_the_expected_rows() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    store.enroll(&worker(), vec![definition()], common::LEASE).await.unwrap();
    incident(&store).await;
    let mut unstarted = NewRun { claim: None, ..new_run("order-2") };
    // This entry uses the column `step`, but is not about a step.
    let priority = entry("prioritized", r#"{"prioritized":{"priority":"low"}}"#);
    unstarted.entries.push(NewEntry { call: None, step: Some("low".to_owned()), ..priority });
    commit_one(&store, Write::Create(unstarted)).await;
    run_sql(&url, "UPDATE saga.saga_runs SET due = due - interval '1 hour' WHERE key = 'order-2'").await;
    let failing = leased_run(&store, "order-3").await;
    let report = r#"{"class":"transient","reference":null,"message":"the gateway is down"}"#;
    let entries = vec![
        entry("step_intended", r#"{"step_intended":{"call":0,"step":"charge","inputs":"[]"}}"#),
        entry("attempt_failed", &format!(r#"{{"attempt_failed":{{"call":0,"phase":"forward","report":{report}}}}}"#)),
    ];
    let mut transaction = store.begin(common::LEASE).await.unwrap();
    transaction.publish("kitchen", "table 1", "soup").await.unwrap();
    transaction.publish("kitchen", "table 1", "fish").await.unwrap();
    store.finish(transaction, Append { entries, ..append(failing, 1) }).await.unwrap().unwrap();
    let ended = leased_run(&store, "order-0").await;
    commit_one(&store, Write::Append(Append { head: head_in(State::Completed), ..append(ended, 1) })).await;

    let mut connection = PgConnection::connect(&url).await.unwrap();
    for (query, columns, expected) in QUERIES {
        let shown = format!("SELECT concat_ws(' ', {columns}) FROM ({}) shown", query.trim_end().trim_end_matches(';'));
        let rows = sqlx::query(AssertSqlSafe(shown)).fetch_all(&mut connection).await.unwrap();
        let rows: Vec<String> = rows.iter().map(|row| row.try_get(0).unwrap()).collect();
        assert_eq!(rows, *expected, "{query}");
    }

    let forget = include_str!("queries/forget.sql");
    run_sql(&url, forget).await;
    assert_eq!(query_number(&url, "SELECT count(*) FROM saga.saga_runs").await, 4, "it ended just now");
    run_sql(
        &url,
        "UPDATE saga.saga_runs SET updated = updated - interval '91 days', created = created - interval '91 days'",
    )
    .await;
    run_sql(&url, forget).await;
    assert_eq!(query_number(&url, "SELECT count(*) FROM saga.saga_runs").await, 3, "open runs are kept");
}
