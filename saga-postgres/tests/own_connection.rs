//! The suite of `tests/own-connection` on the adapter for sqlx 0.9. The workspace `integrations` runs it on the others.

#[path = "../../tests/own-connection/mod.rs"]
mod suite;

use saga_connection::sqlx::{Database, Transaction};
use sqlx::pool::PoolConnection;
use sqlx::postgres::PgPoolOptions;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection, PgTransaction, Postgres};
use suite::awaited as answer;

const POOL_MODE: &str = "transaction";

fn connect(url: &str, size: u32) -> Database {
    Database::new(PgPoolOptions::new().max_connections(size).connect_lazy(url).unwrap())
}

async fn execute(tx: &mut Transaction, sql: String) -> Result<(), sqlx::Error> {
    tx.execute(AssertSqlSafe(sql)).await.map(drop)
}

async fn acquire(database: &Database) -> PoolConnection<Postgres> {
    database.pool().acquire().await.unwrap()
}

fn without_transaction(connection: &mut PoolConnection<Postgres>) -> Option<&mut PgConnection> {
    Some(connection)
}

async fn begin(connection: &mut PoolConnection<Postgres>) -> PgTransaction<'_> {
    connection.begin().await.unwrap()
}

fn borrow<'a>(tx: &'a mut PgTransaction<'_>) -> &'a mut PgConnection {
    tx
}

async fn end(tx: PgTransaction<'_>, commits: bool) {
    if commits { tx.commit().await.unwrap() } else { tx.rollback().await.unwrap() }
}
