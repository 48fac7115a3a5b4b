//! A schema that is not as it should be while workers run: a privilege or a table is gone. That is no run's fault: all of them wait for it.

use crate::common::{number, say};
use saga_cluster::Cluster;
use saga_core::store::{Page, Store};
use saga_core::{Engine, RunOutcome, Saga, StepCx, StepError, saga, step};
use saga_faults::wait_until;
use saga_postgres::{PgOptions, PgStore};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Steps that have come to this place wait until they are let on.
#[derive(Debug)]
pub struct Gate {
    came: Semaphore,
    open: Semaphore,
}

/// It is sent once: if its answer were lost, a person would be asked.
#[step(irreversible, not_idempotent, unknown = review)]
pub async fn announce(cx: &StepCx<Arc<Gate>>) -> Result<(), saga_core::PlainFailure> {
    cx.env().came.add_permits(1);
    cx.env().open.acquire().await.unwrap().forget();
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<saga_core::PlainFailure>> {
    announce(cx).await?;
    Ok(())
}

/// Breaks the schema while steps are under way, whose outcomes are to be written then, and mends it.
async fn waits(breaks: &str, mends: &str, says: &str) {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    say(&url, &PgStore::migrations("saga").unwrap()).await;
    say(&url, "CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA saga TO app").await;
    say(&url, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA saga TO app").await;
    let store = PgOptions::url(&url.replace("postgres@", "app@")).open().await.unwrap();
    let gate = Arc::new(Gate { came: Semaphore::new(0), open: Semaphore::new(0) });
    let engine: Engine<Arc<Gate>> =
        Engine::builder(Arc::new(store.clone()), gate.clone()).saga::<order>().start().await.unwrap();
    let mut runs = Vec::new();
    for _ in 0..5 {
        runs.push(engine.start(order()).await.unwrap());
    }
    gate.came.acquire_many(5).await.unwrap().forget();
    say(&url, breaks).await;
    gate.open.add_permits(5);
    let mut seen = String::new();
    for _ in 0..150 {
        tokio::time::sleep(Duration::from_millis(20)).await;
        seen = runs[0].status().await.unwrap().to_string();
    }
    let aside = number(&url, "SELECT count(*) FROM saga.saga_runs WHERE quarantined IS NOT NULL").await;
    assert_eq!(aside, 0, "runs are set aside: {seen}");
    assert!(seen.contains(says), "{seen}");
    let error = engine.start(order()).await.unwrap_err().to_string();
    assert!(error.contains(says), "{error}");
    say(&url, mends).await;
    for run in &runs {
        let outcome = tokio::time::timeout(Duration::from_secs(30), run.outcome()).await.expect("it does not end");
        assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    }
    assert!(store.reviews(false, Page::first(9)).await.unwrap().is_empty());
    assert!(!runs[0].status().await.unwrap().to_string().contains(says));
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_wait_for_a_privilege_that_was_revoked() {
    let (revoke, grant) = ("REVOKE INSERT ON saga.saga_journal FROM app", "GRANT INSERT ON saga.saga_journal TO app");
    waits(revoke, grant, grant).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_wait_for_a_table_that_is_missing() {
    let away = "ALTER TABLE saga.saga_journal RENAME TO saga_journal_away";
    let back = "ALTER TABLE saga.saga_journal_away RENAME TO saga_journal";
    waits(away, back, "the table saga.saga_journal is missing").await;
}

/// Some services do that when a disk is nearly full. Nothing of ours may use up the rest.
#[tokio::test(flavor = "multi_thread")]
async fn runs_wait_while_the_server_takes_no_writes() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let store = PgOptions::url(&url).open().await.unwrap();
    let gate = Arc::new(Gate { came: Semaphore::new(0), open: Semaphore::new(0) });
    let engine: Engine<Arc<Gate>> =
        Engine::builder(Arc::new(store.clone()), gate.clone()).saga::<order>().start().await.unwrap();
    let run = engine.start(order()).await.unwrap();
    gate.came.acquire().await.unwrap().forget();
    say(&url, "ALTER SYSTEM SET default_transaction_read_only = on").await;
    say(&url, "SELECT pg_reload_conf()").await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    gate.open.add_permits(1);
    let seen = run.status().await.unwrap().to_string();
    assert!(seen.contains("takes no writes, as its setting default_transaction_read_only is on"), "{seen}");
    let error = tokio::time::timeout(Duration::from_secs(20), engine.start(order())).await;
    assert!(!matches!(error, Ok(Ok(_))), "nothing is written beside the server's setting");
    say(&url, "ALTER SYSTEM RESET default_transaction_read_only").await;
    say(&url, "SELECT pg_reload_conf()").await;
    let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("it does not end");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert!(store.reviews(false, Page::first(9)).await.unwrap().is_empty());
}

/// Whoever looks after the runs has a role of their own.
#[tokio::test(flavor = "multi_thread")]
async fn an_operator_sees_which_privilege_the_workers_lack() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    say(&url, &PgStore::migrations("saga").unwrap()).await;
    say(&url, "CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA saga TO app").await;
    say(&url, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA saga TO app").await;
    let worker = PgOptions::url(&url.replace("postgres@", "app@")).open().await.unwrap();
    let operator = PgOptions::url(&url).listen(false).existing().open().await.unwrap();
    wait_until!(worker.trouble().await.unwrap().is_none() && operator.trouble().await.unwrap().is_none());
    say(&url, "REVOKE INSERT ON saga.saga_journal FROM app").await;
    let told = operator.trouble().await.unwrap().unwrap_or_default();
    assert!(told.contains("GRANT INSERT ON saga.saga_journal TO app"), "{told}");
}
