//! Starting and cancelling runs in the application's own transaction, on PostgreSQL and SQLite.

use book_snippets::{ApiError, Shop, reserve};
use serde::{Deserialize, Serialize};
use sqlx::PgPool;
use std::error::Error;
use std::sync::Arc;
use typed_sagas::sqlite::rusqlite::{Connection, TransactionBehavior};
use typed_sagas::{CancelResult, Client, Handle, PgStore, SqliteOptions, SqliteStore, prelude::*};

type AppResult<T> = Result<T, Box<dyn Error>>;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Paid;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, item: String) -> Result<bool, StepError<ApiError>> {
    reserve(cx, &item).await?;
    Ok(signal::<Paid>(cx).within(days(3)).await.is_some())
}

async fn place(client: &Client, store: &PgStore, pool: &PgPool, id: &str, item: String) -> AppResult<Handle<order>> {
    // ANCHOR: postgres
    let mut tx = pool.begin().await?;
    sqlx::query("INSERT INTO orders (id) VALUES ($1)").bind(id).execute(&mut *tx).await?;
    let run = client.start(order(item)).key(id).in_transaction(store, &mut tx).await?;
    let run = run.commit(tx).await?; // commits the row and the run, and wakes the workers
    // ANCHOR_END: postgres
    Ok(run)
}

// ANCHOR: cancel
async fn withdraw(client: &Client, store: &PgStore, pool: &PgPool, id: &str) -> AppResult<()> {
    let mut tx = pool.begin().await?;
    let run = client.find::<order>(id).in_transaction(store, &mut tx).await?.ok_or("no such order")?;
    if run.cancel(&mut tx, "the customer", "withdrawn").await? == CancelResult::Accepted {
        sqlx::query("DELETE FROM orders WHERE id = $1").bind(id).execute(&mut *tx).await?;
    }
    Ok(tx.commit().await?)
}
// ANCHOR_END: cancel

fn place_paid(
    client: &Client,
    store: &SqliteStore,
    db: &mut Connection,
    id: &str,
    item: String,
) -> AppResult<Handle<order>> {
    // ANCHOR: sqlite
    let tx = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
    tx.execute("INSERT INTO orders (id) VALUES (?1)", [id])?;
    let run = client.start(order(item)).key(id).in_transaction(store, &tx)?;
    run.send(&tx, Paid)?;
    let run = run.commit(tx)?; // commits the row, the run and the signal
    // ANCHOR_END: sqlite
    Ok(run)
}

const TABLE: &str = "CREATE TABLE orders (id text PRIMARY KEY)";

#[tokio::main]
async fn main() -> AppResult<()> {
    let cluster = saga_cluster::Cluster::start()?;
    let (store, pool) = (PgStore::open(&cluster.url()).await?, PgPool::connect(&cluster.url()).await?);
    sqlx::query(TABLE).execute(&pool).await?;
    let engine = Engine::builder(Arc::new(store.clone()), Shop::default()).saga::<order>().start().await?;
    let run = place(&engine, &store, &pool, "order-1", "pen".to_owned()).await?;
    withdraw(&engine, &store, &pool, "order-1").await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Cancelled(_)));

    let folder = tempfile::tempdir()?;
    let path = folder.path().join("journal.db");
    let mut db = Connection::open(&path)?;
    db.execute(TABLE, [])?;
    let store = SqliteOptions::file(&path).beside_other_tables().open()?;
    let engine = Engine::builder(Arc::new(store.clone()), Shop::default()).saga::<order>().start().await?;
    let run = place_paid(&engine, &store, &mut db, "order-2", "ink".to_owned())?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(true));
    Ok(())
}

#[test]
fn a_row_and_its_run_commit_together() -> AppResult<()> {
    saga_programs::skip_without!(Postgres);
    main()
}
