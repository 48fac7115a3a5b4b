//! Transactional steps: a stock table in the same database as the runs, on SQLite and PostgreSQL.

use serde::{Deserialize, Serialize};
use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use typed_sagas::{
    Defaults, Engine, Failure, RunOutcome, Saga, SqliteStore, SqliteTransaction, StepCx, StepError, UndoCx, saga,
    sqlite::rusqlite::{self, params},
    step,
};

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum ShopError {
    #[failure(refused)]
    #[error("sold out")]
    SoldOut,
    #[failure(transient)]
    #[error("the database: {0}")]
    Database(String),
}

impl From<rusqlite::Error> for ShopError {
    fn from(error: rusqlite::Error) -> ShopError {
        ShopError::Database(error.to_string())
    }
}

#[step(transactional, compensable(undo = restock(article, output)))]
pub async fn deduct(
    _cx: &StepCx<SqliteStore>,
    tx: &mut SqliteTransaction,
    article: &str,
    count: u32,
) -> Result<u32, ShopError> {
    let deducted =
        tx.execute("UPDATE stock SET left = left - ?2 WHERE article = ?1 AND left >= ?2", params![article, count])?;
    if deducted == 0 { Err(ShopError::SoldOut) } else { Ok(count) }
}

pub async fn restock(
    _cx: &UndoCx<SqliteStore>,
    tx: &mut SqliteTransaction,
    article: &str,
    count: &u32,
) -> Result<(), ShopError> {
    tx.execute("UPDATE stock SET left = left + ?2 WHERE article = ?1", params![article, count])?;
    Ok(())
}

#[saga(version = 1, owner = "warehouse")]
pub async fn order(cx: &mut Saga, first: String, second: String) -> Result<u32, StepError<ShopError>> {
    let first = deduct(cx, &first, 1).await?;
    let second = deduct(cx, &second, 1).await?;
    Ok(*first + *second)
}

async fn engine(path: &Path) -> Result<Engine<SqliteStore>, Box<dyn Error>> {
    let store = SqliteStore::open(path)?;
    Ok(Engine::builder(Arc::new(store.clone()), store).defaults(Defaults::V1).saga::<order>().start().await?)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let path = folder.path().join("shop.db");
    let engine = engine(&path).await?;
    let shop = rusqlite::Connection::open(&path)?;
    shop.execute_batch(
        "CREATE TABLE stock (article TEXT PRIMARY KEY, left INTEGER NOT NULL);
         INSERT INTO stock VALUES ('pen', 3), ('ink', 0)",
    )?;
    let left = || shop.query_row("SELECT left FROM stock WHERE article = 'pen'", [], |row| row.get::<_, u32>(0));
    let bought = engine.start(order("pen".to_owned(), "pen".to_owned())).await?;
    assert_eq!(bought.outcome().await?, RunOutcome::Completed(2));
    let sold_out = engine.start(order("pen".to_owned(), "ink".to_owned())).await?;
    assert!(matches!(sold_out.outcome().await?, RunOutcome::Refused(StepError::Failed(ShopError::SoldOut))));
    assert_eq!(left()?, 1, "the second order was restocked");
    Ok(())
}

#[test]
fn a_failed_order_restores_the_stock() -> Result<(), Box<dyn Error>> {
    main()
}

#[cfg(test)]
mod postgres {
    use std::error::Error;
    use std::sync::Arc;
    use typed_sagas::{Defaults, PgStore, PgTransaction, prelude::*};

    // ANCHOR: steps
    #[step(transactional, compensable(undo = restock))]
    async fn deduct(_cx: &StepCx<PgStore>, tx: &mut PgTransaction, item: &str) -> Result<(), PlainFailure> {
        sqlx::query("UPDATE stock SET units = units - 1 WHERE item = $1").bind(item).execute(&mut **tx).await?;
        Ok(())
    }

    async fn restock(_cx: &UndoCx<PgStore>, tx: &mut PgTransaction, item: &str) -> Result<(), PlainFailure> {
        sqlx::query("UPDATE stock SET units = units + 1 WHERE item = $1").bind(item).execute(&mut **tx).await?;
        Ok(())
    }
    // ANCHOR_END: steps

    #[saga(version = 1, owner = "warehouse")]
    async fn order(cx: &mut Saga, first: String, second: String) -> Result<(), PlainFailure> {
        deduct(cx, &first).await?;
        deduct(cx, &second).await?;
        Ok(())
    }

    #[tokio::test]
    async fn a_violated_constraint_restores_the_stock() -> Result<(), Box<dyn Error>> {
        saga_programs::skip_without!(Postgres);
        let cluster = saga_cluster::Cluster::start()?;
        let store = PgStore::open(&cluster.url()).await?;
        let pool = store.pool().await?;
        sqlx::query("CREATE TABLE stock (item text PRIMARY KEY, units int CHECK (units >= 0))").execute(&pool).await?;
        sqlx::query("INSERT INTO stock VALUES ('pen', 3), ('ink', 0)").execute(&pool).await?;
        let engine = Engine::builder(Arc::new(store.clone()), store).defaults(Defaults::V1);
        let engine = engine.saga::<order>().start().await?;

        let bought = engine.start(order("pen".to_owned(), "pen".to_owned())).await?;
        assert_eq!(bought.outcome().await?, RunOutcome::Completed(()));
        let sold_out = engine.start(order("pen".to_owned(), "ink".to_owned())).await?;
        assert!(matches!(sold_out.outcome().await?, RunOutcome::Refused(_)));
        let left: i32 = sqlx::query_scalar("SELECT units FROM stock WHERE item = 'pen'").fetch_one(&pool).await?;
        assert_eq!(left, 1, "the second order was restocked");
        Ok(())
    }
}
