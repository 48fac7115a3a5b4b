//! The suite on diesel-async.

#[path = "../../../../tests/own-connection/mod.rs"]
mod suite;

use diesel::QueryResult;
use diesel_async::pooled_connection::{AsyncDieselConnectionManager, bb8, deadpool};
use diesel_async::{AnsiTransactionManager, AsyncPgConnection, SimpleAsyncConnection, TransactionManager};
use saga_diesel_async::{Database, Transaction};
use std::ops::DerefMut;
use suite::awaited as answer;

const POOL_MODE: &str = "transaction";

/// The tests of connections that are dropped or lost ask for one connection. They get deadpool, which cleans up less.
fn connect(url: &str, size: u32) -> Database {
    let manager = AsyncDieselConnectionManager::<AsyncPgConnection>::new(url);
    match size {
        1 => Database::new(deadpool::Pool::builder(manager).max_size(1).build().unwrap()),
        _ => Database::new(bb8::Pool::builder().max_size(size).build_unchecked(manager)),
    }
}

async fn execute(tx: &mut Transaction, sql: String) -> QueryResult<()> {
    tx.batch_execute(&sql).await
}

async fn acquire(database: &Database) -> Box<dyn DerefMut<Target = AsyncPgConnection> + Send> {
    database.pool().get().await.unwrap()
}

fn without_transaction(connection: &mut AsyncPgConnection) -> Option<&mut AsyncPgConnection> {
    Some(connection)
}

async fn begin(connection: &mut AsyncPgConnection) -> &mut AsyncPgConnection {
    AnsiTransactionManager::begin_transaction(connection).await.unwrap();
    connection
}

fn borrow<'a>(tx: &'a mut &mut AsyncPgConnection) -> &'a mut AsyncPgConnection {
    tx
}

async fn end(tx: &mut AsyncPgConnection, commits: bool) {
    if commits {
        AnsiTransactionManager::commit_transaction(tx).await.unwrap();
    } else {
        AnsiTransactionManager::rollback_transaction(tx).await.unwrap();
    }
}
