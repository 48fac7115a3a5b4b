//! Steps on the application's own connection in a real environment, whose test does not reset `saga_barriers`.

use crate::database::Database as Server;
use saga_connection::sqlx::{Database, Transaction};
use saga_core::decide::State as RunState;
use saga_core::simulate::{Explore, explore};
use saga_core::{Defaults, PlainFailure, Saga, SagaType, Start, StepCx, UndoCx, child, continue_as_new, saga, step};
use sqlx::{Connection, Executor, PgConnection, PgPool};
use std::collections::HashSet;
use std::sync::{Arc, Mutex};
use uuid::Uuid;

static MESSAGES: Mutex<Vec<Uuid>> = Mutex::new(Vec::new());

#[step(transactional(own_connection), compensable(undo = delete_order))]
async fn insert_order(_cx: &StepCx<Database>, tx: &mut Transaction) -> Result<(), PlainFailure> {
    tx.execute("INSERT INTO orders VALUES (1)").await.map_err(Database::classify)?;
    let id = tx.publish("orders", "1", "placed").await.unwrap();
    MESSAGES.lock().unwrap().push(id);
    Ok(())
}

async fn delete_order(_cx: &UndoCx<Database>, tx: &mut Transaction, _: &()) -> Result<(), PlainFailure> {
    tx.execute("DELETE FROM orders").await.map(drop).map_err(Database::classify)
}

#[step(read_only, idempotent)]
async fn approve(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    insert_order(cx).await?;
    approve(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn order_in_child(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, order()).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn order_in_second_turn(cx: &mut Saga, is_second: bool) -> Result<(), PlainFailure> {
    if !is_second {
        return continue_as_new(cx, order_in_second_turn(true)).await;
    }
    insert_order(cx).await?;
    Ok(())
}

fn simulation<S: SagaType>(server: &Arc<Server>, database: &Database, start: fn() -> Start<S>) -> Explore<S, Database> {
    let (server, database) = (server.clone(), database.clone());
    explore(start).real_environment(
        async move |_| {
            server.change("DELETE FROM orders; DELETE FROM saga_outbox").await;
            (database.clone(), server.clone())
        },
        async |_, server, end| {
            if !end.needs_person() {
                assert_eq!(server.count("orders").await, i64::from(end.state == RunState::Completed), "orders");
            }
        },
    )
}

#[tokio::test]
async fn each_execution_has_its_own_barrier_rows_and_message_ids() {
    let server = Arc::new(Server::open().await);
    let database = Database::new(PgPool::connect(&server.location()).await.unwrap()).with_store(server.store.clone());
    database.install().await.unwrap();

    let summary = simulation(&server, &database, order).prove_async().await;
    assert!(!summary.untested.iter().any(|name| name.contains("undo")), "{summary}");
    let in_child = || {
        simulation(&server, &database, order_in_child)
            .configure(|builder| builder.defaults(Defaults::V1).saga_with_children::<order_in_child>())
    };
    in_child().faults(0).prove_async().await;
    // A rerun of the test finds the rows of the first run.
    in_child().replay_async("").await.unwrap();
    simulation(&server, &database, || order_in_second_turn(false)).replay_async("").await.unwrap();

    let messages = MESSAGES.lock().unwrap();
    assert_eq!(messages.iter().collect::<HashSet<_>>().len(), messages.len());
}

#[tokio::test]
async fn a_connection_that_the_reset_opens_outlives_its_schedule_and_a_mock_does_not() {
    let server = Arc::new(Server::open().await);
    let database = Database::new(PgPool::connect(&server.location()).await.unwrap());
    let (connection, mocks) = (Arc::new(tokio::sync::Mutex::new(None)), Arc::new(()));
    let (opened, serving, db) = (connection.clone(), mocks.clone(), server.clone());
    database.install().await.unwrap();
    explore(order)
        .real_environment(
            async move |network| {
                db.change("DELETE FROM orders").await;
                *opened.lock().await = Some(PgConnection::connect(&db.location()).await.unwrap());
                let mock = serving.clone();
                network.spawn(async move { (std::future::pending::<()>().await, mock) });
                (database.clone().with_store(db.store.clone()), db.clone())
            },
            async |_, db, _| assert_eq!(db.count("orders").await, 1),
        )
        .replay_async("")
        .await
        .unwrap();
    connection.lock().await.take().unwrap().execute("SELECT pg_sleep(0.05)").await.unwrap();
    assert_eq!(Arc::strong_count(&mocks), 1);
}
