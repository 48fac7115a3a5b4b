//! Writes that the database rejects and rows that cannot be decoded do not affect other runs.

use crate::common::{append, claim, commit_one, leased_run, new_run, run_sql, signal};
use saga_cluster::Cluster;
use saga_core::decide::RunSummary;
use saga_core::journal::Reason;
use saga_core::store::{
    InboxKind, InboxPost, NewRun, Page, QuarantineDecision, QuarantineRequest, Refused, Store, Write,
};
use saga_postgres::PgStore;
use sqlx::{Connection, PgConnection};
use std::time::Duration;

/// A user's trigger rejects the write to one run in the middle of a batch, with various error codes.
#[tokio::test(flavor = "multi_thread")]
async fn write_rejected_by_a_trigger_fails_alone() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    run_sql(&cluster.url(), "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'")
        .await;
    run_sql(
        &cluster.url(),
        "CREATE TRIGGER refuse BEFORE INSERT ON saga.saga_journal FOR EACH ROW EXECUTE FUNCTION refuse()",
    )
    .await;
    let raised =
        ["P0001", "42501", "45000", "SHOP1"].map(|code| format!("RAISE 'not this one' USING ERRCODE = '{code}'"));
    // `RETURN NULL` silently skips the row, and the statement succeeds.
    for refuse in raised.iter().map(String::as_str).chain(["RETURN NULL"]) {
        let mut runs = Vec::new();
        for order in 0..9 {
            runs.push(leased_run(&store, &format!("{refuse} {order}")).await);
        }
        let refuses = format!(
            "CREATE OR REPLACE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
                 IF NEW.run = '{}' THEN {refuse}; END IF; RETURN NEW; END $$",
            runs[4]
        );
        run_sql(&cluster.url(), &refuses).await;
        let mut writes: Vec<Write> = runs.iter().map(|run| Write::Append(append(*run, 1))).collect();
        writes.push(signal(runs[4]));
        let answers = store.commit(writes).await.unwrap();
        for (order, answer) in answers.iter().enumerate() {
            match answer {
                Err(Refused::Rejected(message)) => {
                    assert!(
                        order == 4 && (message.contains("not this one") || message.contains("changed 0 rows")),
                        "{message}"
                    );
                }
                answer => assert!(order != 4 && answer.is_ok(), "{refuse} {order}: {answer:?}"),
            }
        }
        let left = store.run(runs[4]).await.unwrap().unwrap();
        assert_eq!((left.length, left.inbox_last), (1, 1));
        assert_eq!(store.run(runs[8]).await.unwrap().unwrap().length, 2);
    }
}

/// The first write is rejected, so the batch is bisected. The server terminates the connection whenever it reaches the
/// third write.
#[tokio::test(flavor = "multi_thread")]
async fn writes_after_a_server_failure_are_not_reported_as_refused() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let mut writes = Vec::new();
    let mut runs = Vec::new();
    for order in 0..4 {
        runs.push(leased_run(&store, &format!("order-{order}")).await);
        writes.push(Write::Append(append(runs[order], 1)));
    }
    let triggers = format!(
        "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
             IF NEW.run = '{}' THEN RAISE 'not this one'; END IF; RETURN NEW; END $$; \
         CREATE TRIGGER refuse BEFORE UPDATE ON saga.saga_runs FOR EACH ROW EXECUTE FUNCTION refuse(); \
         CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
             IF NEW.run = '{}' THEN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(9); END IF; RETURN NEW; END $$; \
         CREATE TRIGGER fail BEFORE INSERT ON saga.saga_journal FOR EACH ROW EXECUTE FUNCTION fail()",
        runs[0], runs[2]
    );
    run_sql(&cluster.url(), &triggers).await;
    let answers = store.commit(writes.clone()).await.unwrap();
    assert!(matches!(&answers[..], [Err(Refused::Rejected(_)), Ok(_)]), "{answers:?}");
    run_sql(&cluster.url(), "DROP TRIGGER fail ON saga.saga_journal").await;
    let answers = store.commit(writes.split_off(2)).await.unwrap();
    assert!(answers.len() == 2 && answers.iter().all(Result::is_ok), "{answers:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn undecodable_row_does_not_block_claims_of_other_runs() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    for order in 0..3 {
        commit_one(&store, Write::Create(NewRun { claim: None, ..new_run(&format!("order-{order}")) })).await;
    }
    let bad = "UPDATE saga.saga_runs SET created = 'infinity' WHERE key = 'order-1'";
    let mut connection = PgConnection::connect(&url).await.unwrap();
    let error = sqlx::query(bad).execute(&mut connection).await.unwrap_err();
    assert!(error.to_string().contains("check constraint"), "{error}");
    run_sql(&url, "ALTER TABLE saga.saga_runs DROP CONSTRAINT saga_runs_check").await;
    run_sql(&url, bad).await;
    let mut keys: Vec<String> =
        claim(&store, "w1", 9).await.unwrap().into_iter().map(|claimed| claimed.row.key).collect();
    keys.sort();
    assert_eq!(keys, ["order-0", "order-2"]);
    let quarantined = store.quarantined(Page::first(9)).await.unwrap();
    assert_eq!(quarantined.len(), 1);
    assert_eq!(quarantined[0].reason, Reason::JournalBroken);
    assert!(quarantined[0].cause.contains("the column created is not valid"), "{}", quarantined[0].cause);
    let listed = store.list(saga_core::store::RunFilter::default(), Page::first(9)).await.unwrap();
    assert_eq!(listed.len(), 2);
    run_sql(&url, "UPDATE saga.saga_runs SET created = updated, due = updated WHERE key = 'order-1'").await;
    assert_eq!(claim(&store, "w1", 9).await.unwrap().len(), 1, "it is claimed again once it is repaired");
}

#[tokio::test(flavor = "multi_thread")]
async fn undecodable_row_whose_saga_no_worker_has_gets_a_review() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    for key in ["damaged", "intact"] {
        commit_one(&store, Write::Create(NewRun { claim: None, ..new_run(key) })).await;
    }
    run_sql(&cluster.url(), "ALTER TABLE saga.saga_runs DROP CONSTRAINT saga_runs_check").await;
    run_sql(&cluster.url(), "UPDATE saga.saga_runs SET created = 'infinity' WHERE key = 'damaged'").await;
    store.sweep(Duration::ZERO, 9).await.unwrap();
    let notices = store.notices(Duration::ZERO, 9).await.unwrap();
    let broken = notices.iter().filter(|notice| notice.reason == Reason::JournalBroken).count();
    assert_eq!((notices.len(), broken), (2, 1), "{notices:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn run_with_entries_beyond_its_length_can_be_abandoned() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    commit_one(&store, Write::Append(append(run, 1))).await;
    run_sql(&cluster.url(), "UPDATE saga.saga_runs SET length = 1").await;
    let request = QuarantineRequest { run, fence: None, reason: Reason::JournalBroken, cause: "a gap".to_owned() };
    store.quarantine(request, Duration::from_secs(9)).await.unwrap().unwrap();
    let (head, entries) = (RunSummary::abandoned("anna", 0, false), append(run, 1).entries);
    let decision = QuarantineDecision::Abandon { length: 1, inbox_last: 0, entries, head, relatives: Vec::new() };
    let Write::Post(post) = signal(run) else { panic!("a signal is posted") };
    commit_one(&store, Write::Post(InboxPost { kind: InboxKind::Aside(decision), note: "seen".to_owned(), ..post }))
        .await;
    let row = store.run(run).await.unwrap().unwrap();
    assert_eq!((row.state.name(), row.length, row.due), ("abandoned", 3, None));
    assert_eq!(store.journal(run, 2, 9).await.unwrap().len(), 1);
}
