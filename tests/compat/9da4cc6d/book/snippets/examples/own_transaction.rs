//! Starting and cancelling runs in the application's own transaction, on PostgreSQL and SQLite.

use book_snippets::{Decision, Gateway, Submission, approval};
use sqlx::PgPool;
use std::error::Error;
use std::sync::Arc;
use typed_sagas::sqlite::rusqlite::{Connection, TransactionBehavior};
use typed_sagas::{CancelAnswer, Client, Engine, Handle, PgStore, RunOutcome, SqliteOptions, SqliteStore};

type AppResult<T> = Result<T, Box<dyn Error>>;

// ANCHOR: postgres
async fn submit(client: &Client, store: &PgStore, pool: &PgPool, title: &str) -> AppResult<Handle<approval>> {
    let mut tx = pool.begin().await?;
    sqlx::query("INSERT INTO submissions (title) VALUES ($1)").bind(title).execute(&mut *tx).await?;
    let submission = Submission { title: title.to_owned() };
    let run = client.start(approval(submission)).key(title).inside(store, &mut tx).await?;
    Ok(run.commit(tx).await?) // the row and the run, or neither
}
// ANCHOR_END: postgres

// ANCHOR: cancel
async fn withdraw(client: &Client, store: &PgStore, pool: &PgPool, title: &str) -> AppResult<()> {
    let mut tx = pool.begin().await?;
    let run = client.find::<approval>(title).inside(store, &mut tx).await?.ok_or("no such submission")?;
    if run.cancel(&mut tx, "the author", "withdrawn").await? == CancelAnswer::Accepted {
        sqlx::query("DELETE FROM submissions WHERE title = $1").bind(title).execute(&mut *tx).await?;
    }
    Ok(tx.commit().await?)
}
// ANCHOR_END: cancel

// ANCHOR: sqlite
fn submit_approved(
    client: &Client,
    store: &SqliteStore,
    db: &mut Connection,
    title: &str,
) -> AppResult<Handle<approval>> {
    let tx = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
    tx.execute("INSERT INTO submissions (title) VALUES (?1)", [title])?;
    let run = client.start(approval(Submission { title: title.to_owned() })).key(title).inside(store, &tx)?;
    run.send(&tx, Decision::Approve)?;
    Ok(run.commit(tx)?) // the row, the run and the signal, or none of them
}
// ANCHOR_END: sqlite

const TABLE: &str = "CREATE TABLE submissions (title text PRIMARY KEY)";

#[tokio::main]
async fn main() -> AppResult<()> {
    let cluster = saga_cluster::Cluster::start()?;
    let (store, pool) = (PgStore::open(&cluster.url()).await?, PgPool::connect(&cluster.url()).await?);
    sqlx::query(TABLE).execute(&pool).await?;
    let engine = Engine::builder(Arc::new(store.clone()), Gateway::default()).saga::<approval>().start().await?;
    let run = submit(&engine, &store, &pool, "On tides").await?;
    withdraw(&engine, &store, &pool, "On tides").await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Cancelled(_)));

    let folder = tempfile::tempdir()?;
    let path = folder.path().join("journal.db");
    let mut db = Connection::open(&path)?;
    db.execute(TABLE, [])?;
    let store = SqliteOptions::file(&path).beside_other_tables().open()?;
    let engine = Engine::builder(Arc::new(store.clone()), Gateway::default()).saga::<approval>().start().await?;
    let run = submit_approved(&engine, &store, &mut db, "On waves")?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    Ok(())
}

#[test]
fn a_row_and_its_run_commit_together() -> AppResult<()> {
    main()
}
