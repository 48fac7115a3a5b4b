//! The suite on sqlx 0.8.

#[path = "../../../../tests/own-connection/mod.rs"]
mod suite;

use saga_sqlx08::{Database, Transaction};
use sqlx08::pool::PoolConnection;
use sqlx08::postgres::PgPoolOptions;
use sqlx08::{Connection, Executor, PgConnection, PgTransaction, Postgres};
use suite::awaited as answer;

const POOL_MODE: &str = "transaction";

fn connect(url: &str, size: u32) -> Database {
    Database::new(PgPoolOptions::new().max_connections(size).connect_lazy(url).unwrap())
}

async fn execute(tx: &mut Transaction, sql: String) -> Result<(), sqlx08::Error> {
    tx.execute(sql.as_str()).await.map(drop)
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
