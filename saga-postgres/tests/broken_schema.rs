//! A table or a privilege disappears under running workers. Runs wait for the fix instead of being quarantined.

use crate::common::{query_number, run_sql};
use saga_cluster::Cluster;
use saga_core::store::{Page, Store};
use saga_core::{Engine, RunOutcome, Saga, StepCx, StepError, saga, step};
use saga_faults::wait_until;
use saga_postgres::{PgOptions, PgStore};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Blocks steps until the test releases them.
#[derive(Debug)]
pub struct Gate {
    arrived: Semaphore,
    open: Semaphore,
}

/// Not idempotent, so losing its outcome would open a review.
#[step(irreversible, not_idempotent, unknown = review)]
pub async fn announce(cx: &StepCx<Arc<Gate>>) -> Result<(), saga_core::PlainFailure> {
    cx.env().arrived.add_permits(1);
    cx.env().open.acquire().await.unwrap().forget();
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<saga_core::PlainFailure>> {
    announce(cx).await?;
    Ok(())
}

/// Breaks the schema while steps are in flight, checks that the runs wait and report `expected`, and then fixes it.
async fn assert_runs_wait(break_sql: &str, fix_sql: &str, expected: &str) {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    run_sql(&url, &PgStore::migrations("saga").unwrap()).await;
    run_sql(&url, "CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA saga TO app").await;
    run_sql(&url, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA saga TO app").await;
    let store = PgOptions::url(&url.replace("postgres@", "app@")).open().await.unwrap();
    let gate = Arc::new(Gate { arrived: Semaphore::new(0), open: Semaphore::new(0) });
    let engine: Engine<Arc<Gate>> =
        Engine::builder(Arc::new(store.clone()), gate.clone()).saga::<order>().start().await.unwrap();
    let mut runs = Vec::new();
    for _ in 0..5 {
        runs.push(engine.start(order()).await.unwrap());
    }
    gate.arrived.acquire_many(5).await.unwrap().forget();
    run_sql(&url, break_sql).await;
    gate.open.add_permits(5);
    let mut status = String::new();
    for _ in 0..150 {
        tokio::time::sleep(Duration::from_millis(20)).await;
        status = runs[0].status().await.unwrap().to_string();
    }
    let quarantined = query_number(&url, "SELECT count(*) FROM saga.saga_runs WHERE quarantined IS NOT NULL").await;
    assert_eq!(quarantined, 0, "runs are quarantined: {status}");
    assert!(status.contains(expected), "{status}");
    let error = engine.start(order()).await.unwrap_err().to_string();
    assert!(error.contains(expected), "{error}");
    run_sql(&url, fix_sql).await;
    for run in &runs {
        let outcome = tokio::time::timeout(Duration::from_secs(30), run.outcome()).await.expect("the run did not end");
        assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    }
    assert!(store.reviews(false, Page::first(9)).await.unwrap().is_empty());
    assert!(!runs[0].status().await.unwrap().to_string().contains(expected));
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_wait_for_a_privilege_that_was_revoked() {
    let (revoke, grant) = ("REVOKE INSERT ON saga.saga_journal FROM app", "GRANT INSERT ON saga.saga_journal TO app");
    assert_runs_wait(revoke, grant, grant).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_wait_for_a_table_that_is_missing() {
    let away = "ALTER TABLE saga.saga_journal RENAME TO saga_journal_away";
    let back = "ALTER TABLE saga.saga_journal_away RENAME TO saga_journal";
    assert_runs_wait(away, back, "the table saga.saga_journal is missing").await;
}

/// Some managed services become read-only when the disk is nearly full. The store must not override that.
#[tokio::test(flavor = "multi_thread")]
async fn runs_wait_while_the_server_is_read_only() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let store = PgOptions::url(&url).open().await.unwrap();
    let gate = Arc::new(Gate { arrived: Semaphore::new(0), open: Semaphore::new(0) });
    let engine: Engine<Arc<Gate>> =
        Engine::builder(Arc::new(store.clone()), gate.clone()).saga::<order>().start().await.unwrap();
    let run = engine.start(order()).await.unwrap();
    gate.arrived.acquire().await.unwrap().forget();
    run_sql(&url, "ALTER SYSTEM SET default_transaction_read_only = on").await;
    run_sql(&url, "SELECT pg_reload_conf()").await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    gate.open.add_permits(1);
    let status = run.status().await.unwrap().to_string();
    assert!(status.contains("takes no writes, as its setting default_transaction_read_only is on"), "{status}");
    let error = tokio::time::timeout(Duration::from_secs(20), engine.start(order())).await;
    assert!(!matches!(error, Ok(Ok(_))), "the store must respect the server's setting");
    wait_until!(!engine.health().is_ready(), seconds = 20);
    assert!(engine.health().is_live(), "{}", engine.health());
    run_sql(&url, "ALTER SYSTEM RESET default_transaction_read_only").await;
    run_sql(&url, "SELECT pg_reload_conf()").await;
    wait_until!(engine.health().is_ready(), seconds = 20);
    let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("the run did not end");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert!(store.reviews(false, Page::first(9)).await.unwrap().is_empty());
}

/// The operator connects with a different role than the workers.
#[tokio::test(flavor = "multi_thread")]
async fn an_operator_sees_which_privilege_the_workers_lack() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    run_sql(&url, &PgStore::migrations("saga").unwrap()).await;
    run_sql(&url, "CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA saga TO app").await;
    run_sql(&url, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA saga TO app").await;
    let worker = PgOptions::url(&url.replace("postgres@", "app@")).open().await.unwrap();
    let operator = PgOptions::url(&url).listen(false).existing().open().await.unwrap();
    wait_until!(worker.trouble().await.unwrap().is_none() && operator.trouble().await.unwrap().is_none());
    run_sql(&url, "REVOKE INSERT ON saga.saga_journal FROM app").await;
    let trouble = operator.trouble().await.unwrap().unwrap_or_default();
    assert!(trouble.contains("GRANT INSERT ON saga.saga_journal TO app"), "{trouble}");
}
