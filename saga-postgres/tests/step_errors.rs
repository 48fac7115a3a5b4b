//! The class that `?` gives to the errors of a real server.

use crate::common::{query_number, run_sql};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::contract::Class;
use saga_core::decide::State;
use saga_core::store::MemoryStore;
use saga_core::{Engine, Failure, PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use saga_faults::wait_until;
use saga_postgres::{PgStore, PgTransaction};
use serde::{Deserialize, Serialize};
use sqlx::postgres::PgPoolOptions;
use sqlx::{Connection, Executor, PgConnection, PgPool};
use std::sync::Arc;
use std::time::Duration;

// ANCHOR: own_error
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum SeatError {
    #[failure(refused)]
    #[error("the seat is taken")]
    Taken,
    #[failure(inner)]
    #[error(transparent)]
    Database(PlainFailure),
}

impl From<sqlx::Error> for SeatError {
    fn from(error: sqlx::Error) -> SeatError {
        match error.as_database_error().and_then(|error| error.constraint()) {
            Some("seats_pkey") => SeatError::Taken,
            _ => SeatError::Database(error.into()),
        }
    }
}
// ANCHOR_END: own_error

fn class<T: std::fmt::Debug>(result: Result<T, sqlx::Error>) -> Class {
    PlainFailure::from(result.unwrap_err()).class()
}

async fn cluster() -> Cluster {
    let cluster = Cluster::start().unwrap();
    let schema = "CREATE TABLE seats (number int PRIMARY KEY CHECK (number > 0)); INSERT INTO seats VALUES (1); \
                  CREATE ROLE guest LOGIN; CREATE ROLE full_up LOGIN CONNECTION LIMIT 0; CREATE SEQUENCE attempts";
    run_sql(&cluster.url(), schema).await;
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn statement_errors_have_conservative_classes() {
    let cluster = cluster().await;
    let connect = async || PgConnection::connect(&cluster.url()).await.unwrap();
    let mut holder = connect().await;
    holder.execute("BEGIN; SELECT FROM seats FOR UPDATE").await.unwrap();
    for (sql, expected) in [
        ("INSERT INTO seats VALUES (1)", Class::Refused),
        ("INSERT INTO seats VALUES (-1)", Class::Refused),
        ("SELECT 1 / 0", Class::Refused),
        ("DO $$ BEGIN RAISE 'no'; END $$", Class::Refused),
        ("SELEKT", Class::Transient),
        ("SELECT FROM nowhere", Class::Transient),
        ("SET ROLE guest; DELETE FROM seats", Class::Transient),
        ("BEGIN READ ONLY; DELETE FROM seats", Class::Transient),
        ("SET lock_timeout = 1; DELETE FROM seats", Class::Transient),
        ("DO $$ BEGIN RAISE serialization_failure; END $$", Class::Transient),
        ("DO $$ BEGIN RAISE deadlock_detected; END $$", Class::Transient),
        ("DO $$ BEGIN RAISE cannot_connect_now; END $$", Class::Transient),
        ("DO $$ BEGIN RAISE statement_completion_unknown; END $$", Class::Unknown),
        ("DO $$ BEGIN RAISE transaction_resolution_unknown; END $$", Class::Unknown),
        ("SELECT pg_cancel_backend(pg_backend_pid()), pg_sleep(9)", Class::Unknown),
        ("SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(9)", Class::Unknown),
    ] {
        assert_eq!(class(connect().await.execute(sql).await), expected, "{sql}");
    }
    let mut connection = connect().await;
    for sql in [
        "INSERT INTO seats VALUES (2) RETURNING number",
        "INSERT INTO seats VALUES (2) ON CONFLICT DO NOTHING RETURNING 'text'",
    ] {
        assert_eq!(class(sqlx::query_scalar::<_, String>(sql).fetch_one(&mut connection).await), Class::Unknown);
    }
    let own = async |sql: &'static str| SeatError::from(connect().await.execute(sql).await.unwrap_err());
    assert!(matches!(own("INSERT INTO seats VALUES (2)").await, SeatError::Taken));
    assert_eq!(own("SELEKT").await.class(), Class::Transient);
}

#[tokio::test(flavor = "multi_thread")]
async fn connection_errors_are_transient_and_hide_the_password() {
    let mut cluster = cluster().await;
    let pool = PgPoolOptions::new().max_connections(1).acquire_timeout(Duration::from_secs(1));
    let pool = pool.connect(&cluster.url()).await.unwrap();
    let held = pool.acquire().await.unwrap();
    assert_eq!(class(pool.execute("SELECT").await), Class::Transient);
    drop(held);

    let address = format!("127.0.0.1:{}", cluster.port());
    let check = async |user: &str, path: &str| {
        let url = format!("postgres://{user}:hunter2@{address}/{path}");
        let failure = PlainFailure::from(PgConnection::connect(&url).await.unwrap_err());
        assert_eq!(failure.class(), Class::Transient, "{failure}");
        assert!(!format!("{failure:?}").contains("hunter2"), "{failure}");
    };
    check("nobody", "postgres").await;
    check("full_up", "postgres").await;
    check("postgres", "missing").await;
    check("postgres", "postgres?sslmode=hunter2").await;
    cluster.kill();
    check("postgres", "postgres").await;
}

#[step(irreversible, idempotent, retry(max_attempts = 3, initial_interval = "1ms"))]
pub async fn take_seat(cx: &StepCx<PgPool>) -> Result<(), PlainFailure> {
    cx.env().execute("INSERT INTO seats VALUES (7)").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn remote_booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    take_seat(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn unique_violation_after_a_lost_reply_opens_a_review() {
    let cluster = cluster().await;
    let proxy = Proxy::to(cluster.port()).unwrap();
    let pool = PgPool::connect(&proxy.url()).await.unwrap();
    proxy.cut_at("INSERT INTO seats", Cut::Answer);
    let engine = Engine::builder(Arc::new(MemoryStore::new()), pool).saga::<remote_booking>().start().await.unwrap();
    let run = engine.start(remote_booking()).await.unwrap();
    wait_until!(run.status().await.unwrap().state != State::Running);
    let progress = run.progress().await.unwrap();
    assert_eq!(progress.status.state, State::Review);
    assert!(progress.status.error.unwrap().contains("(code 23505)"));
    assert_eq!(query_number(&cluster.url(), "SELECT count(*) FROM seats WHERE number = 7").await, 1);
}

/// Loses its connection in the first attempt, and finds no row in the second.
#[step(transactional, irreversible, retry(max_attempts = 5, initial_interval = "1ms"))]
pub async fn add_seat(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<(), PlainFailure> {
    let insert = "INSERT INTO seats VALUES (nextval('attempts') + 10) RETURNING number";
    match sqlx::query_scalar(insert).fetch_one(&mut **tx).await? {
        11 => _ = tx.execute("SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(9)").await?,
        12 => _ = sqlx::query("SELECT WHERE false").fetch_one(&mut **tx).await?,
        _ => {}
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn local_booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    add_seat(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn transactional_step_retries_after_unknown_errors() {
    let cluster = cluster().await;
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let engine = Engine::builder(Arc::new(store.clone()), store).saga::<local_booking>().start().await.unwrap();
    assert_eq!(engine.start(local_booking()).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(()));
    assert_eq!(query_number(&cluster.url(), "SELECT sum(number) FROM seats WHERE number > 10").await, 13);
}
