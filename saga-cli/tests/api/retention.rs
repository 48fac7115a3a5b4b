//! The ID that a start returned outlasts purges and archives while its endless saga is open, and a key
//! policy keeps its key taken afterwards.

use super::stores::{Service, on_all_stores};
use crate::company::{ADMIN, request, send};
use saga_cluster::Cluster;
use saga_core::operator::OperatorAction;
use saga_core::store::{KeyPolicy, Page, RunFilter};
use saga_core::time::{days, seconds};
use saga_core::{PlainFailure, Saga, Signal, continue_as_new, saga, signal};
use saga_faults::{wait_for, wait_until};
use saga_postgres::PgStore;
use saga_postgres::sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};
use saga_programs::skip_without;
use saga_sqlite::{SCHEMA, SqliteStore, rusqlite};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Renew;

#[saga(version = 1, owner = "billing")]
pub async fn membership(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Renew>(cx).forever().await;
    continue_as_new(cx, membership()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_turn_is_kept_until_its_saga_ends() {
    on_all_stores(async |service| {
        let _engine = service.worker().saga::<membership>().start().await.unwrap();
        let admin = service.operator(ADMIN);
        let purge = async || {
            tokio::time::sleep(Duration::from_millis(20)).await;
            admin.purge(Duration::from_millis(1), "monthly").await.unwrap().unwrap()
        };
        let first = service.call(r#"POST /v1/sagas/membership/runs {"input":{}}"#).await;
        let renew = async || {
            let ended = service.call(&format!(r#"POST /v1/runs/{first}/signals/Renew {{"value":null}}"#)).await;
            wait_for!(Some(admin.latest_turn(first).await.unwrap()).filter(|next| *next != ended))
        };
        let (second, third) = (renew().await, renew().await);
        assert_eq!(purge().await, [second]);
        let last = renew().await;
        assert_eq!(admin.remove(vec![first, third], "a file", "monthly").await.unwrap().unwrap(), [third]);

        assert_eq!(service.call(&format!(r#"POST /v1/runs/{first}/cancel {{"reason":"quit"}}"#)).await, last);
        wait_until!(service.row(last).await.state.is_terminal());
        assert_eq!(purge().await, [first, last]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_with_a_remembered_key_gets_a_conflict() {
    on_all_stores(async |service| {
        let engine = service.worker().saga::<membership>().start().await.unwrap();
        let admin = service.operator(ADMIN);
        // ANCHOR: policy
        let policy = KeyPolicy::default().remember_for(days(400)).derive_run_ids(true);
        let action = OperatorAction::SetKeyPolicy(policy);
        // ANCHOR_END: policy
        admin.perform(&action, "queues redeliver").await.unwrap().unwrap();
        let start = r#"POST /v1/sagas/membership/runs {"input":{},"key":"ida"}"#;
        let run = service.call(start).await;
        service.call(&format!(r#"POST /v1/runs/{run}/cancel {{"reason":"quit"}}"#)).await;
        wait_until!(admin.purge(Duration::ZERO, "monthly").await.unwrap().unwrap() == [run]);

        let response = send(&service.api, request(ADMIN, start)).await;
        super::assert_problem(&response, 409, "run-key-taken");
        assert!(response.text.contains("has already run"), "{}", response.text);
        assert!(engine.start(membership()).key("ida").await.unwrap_err().to_string().contains("has already run"));
    })
    .await;
}

async fn assert_keeps_the_first_turn(service: Service, purge: impl AsyncFnOnce()) {
    let engine = service.worker().saga::<membership>().start().await.unwrap();
    let run = engine.start(membership()).await.unwrap();
    let count = async || service.store.list(RunFilter::default(), Page::first(9)).await.unwrap().len();
    for _ in 0..2 {
        run.send(Renew).await.unwrap();
    }
    wait_until!(count().await == 3);
    assert!(engine.stop(seconds(10)).await);
    purge().await;
    assert_eq!(count().await, 2);
    service.call(&format!(r#"POST /v1/runs/{}/cancel {{"reason":"quit"}}"#, run.id())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_documented_sql_keeps_the_first_turn_too() {
    skip_without!(Postgres);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let sql = SCHEMA.split_once("## Removing old runs").unwrap().1.split("```").nth(1).unwrap();
    let sql = sql.strip_prefix("sql").unwrap().replace("- 90 *", "+ 1 *");
    let purge = async || rusqlite::Connection::open(&path).unwrap().execute_batch(&sql).unwrap();
    assert_keeps_the_first_turn(Service::new(SqliteStore::open(&path).unwrap()), purge).await;

    let server = Cluster::start().unwrap();
    let sql = include_str!("../../../saga-postgres/tests/queries/forget.sql").replace("'90 days'", "'0 days'");
    let purge = async || {
        PgConnection::connect(&server.url()).await.unwrap().execute(AssertSqlSafe(sql)).await.unwrap();
    };
    assert_keeps_the_first_turn(Service::new(PgStore::open(&server.url()).await.unwrap()), purge).await;
}
