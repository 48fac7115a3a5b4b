//! The suite on Diesel.

#[path = "../../../../tests/own-connection/mod.rs"]
mod suite;

use diesel::connection::{AnsiTransactionManager, CacheSize, SimpleConnection, TransactionManager};
use diesel::r2d2::{ConnectionManager, CustomizeConnection, Pool, PooledConnection};
use diesel::{Connection, PgConnection, QueryResult};
use saga_diesel::{Database, Transaction};

const POOL_MODE: &str = "transaction";

/// Behind a pooler, the application must turn Diesel's cache off, which the pool's own health check uses.
#[derive(Debug)]
struct WithoutStatementCache;

impl<E> CustomizeConnection<PgConnection, E> for WithoutStatementCache {
    fn on_acquire(&self, connection: &mut PgConnection) -> Result<(), E> {
        connection.set_prepared_statement_cache_size(CacheSize::Disabled);
        Ok(())
    }
}

async fn answer<T>(answer: T) -> T {
    answer
}

fn connect(url: &str, size: u32) -> Database {
    let pool = Pool::builder().max_size(size).min_idle(Some(0)).connection_customizer(Box::new(WithoutStatementCache));
    Database::new(pool.build_unchecked(ConnectionManager::new(url)))
}

async fn execute(tx: &mut Transaction, sql: String) -> QueryResult<()> {
    tx.run(move |connection| connection.batch_execute(&sql)).await
}

async fn acquire(database: &Database) -> PooledConnection<ConnectionManager<PgConnection>> {
    database.pool().get().unwrap()
}

fn without_transaction(connection: &mut PgConnection) -> Option<&mut PgConnection> {
    Some(connection)
}

async fn begin(connection: &mut PgConnection) -> &mut PgConnection {
    AnsiTransactionManager::begin_transaction(connection).unwrap();
    connection
}

fn borrow<'a>(tx: &'a mut &mut PgConnection) -> &'a mut PgConnection {
    tx
}

async fn end(tx: &mut PgConnection, commits: bool) {
    if commits {
        AnsiTransactionManager::commit_transaction(tx).unwrap();
    } else {
        AnsiTransactionManager::rollback_transaction(tx).unwrap();
    }
}
