//! The suite on tokio-postgres.

#[path = "../../../../tests/own-connection/mod.rs"]
mod suite;

use deadpool_postgres::{Client, Manager, Pool};
use saga_tokio_postgres::{Database, Transaction};
use suite::awaited as answer;
use tokio_postgres::{Error, NoTls};

const POOL_MODE: &str = "transaction";

fn connect(url: &str, size: u32) -> Database {
    Database::new(Pool::builder(Manager::new(url.parse().unwrap(), NoTls)).max_size(size as usize).build().unwrap())
}

async fn execute(tx: &mut Transaction, sql: String) -> Result<(), Error> {
    tx.batch_execute(&sql).await
}

async fn acquire(database: &Database) -> Client {
    database.pool().get().await.unwrap()
}

fn without_transaction(_: &mut Client) -> Option<&tokio_postgres::Transaction<'_>> {
    None
}

async fn begin(client: &mut Client) -> deadpool_postgres::Transaction<'_> {
    client.transaction().await.unwrap()
}

fn borrow<'a>(tx: &'a mut deadpool_postgres::Transaction<'_>) -> &'a deadpool_postgres::Transaction<'a> {
    tx
}

async fn end(tx: deadpool_postgres::Transaction<'_>, commits: bool) {
    if commits { tx.commit().await.unwrap() } else { tx.rollback().await.unwrap() }
}
