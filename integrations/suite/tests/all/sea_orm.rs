//! The suite on the version of SeaORM that the parent module imports.

#[path = "../../../../tests/own-connection/mod.rs"]
mod suite;

use super::{Database, Transaction, sea_orm};
use sea_orm::sqlx::postgres::PgPoolOptions;
use sea_orm::{ConnectionTrait, DatabaseTransaction, DbErr, SqlxPostgresConnector, TransactionTrait};
use suite::awaited as answer;

/// SeaORM names every statement that it prepares.
const POOL_MODE: &str = "session";

fn connect(url: &str, size: u32) -> Database {
    let pool = PgPoolOptions::new().max_connections(size).connect_lazy(url).unwrap();
    Database::new(SqlxPostgresConnector::from_sqlx_postgres_pool(pool))
}

async fn execute(tx: &mut Transaction, sql: String) -> Result<(), DbErr> {
    tx.execute_unprepared(&sql).await.map(drop)
}

async fn acquire(database: &Database) -> Database {
    database.clone()
}

fn without_transaction(_: &mut Database) -> Option<&DatabaseTransaction> {
    None
}

async fn begin(database: &mut Database) -> DatabaseTransaction {
    database.pool().begin().await.unwrap()
}

fn borrow(tx: &mut DatabaseTransaction) -> &DatabaseTransaction {
    tx
}

async fn end(tx: DatabaseTransaction, commits: bool) {
    if commits { tx.commit().await.unwrap() } else { tx.rollback().await.unwrap() }
}
