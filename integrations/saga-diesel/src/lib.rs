//! Exactly-once steps of typed-sagas on your own r2d2 pool of Diesel, on PostgreSQL.
//!
//! Diesel blocks, so a step passes its queries to [`Connection::run`]: `tx.run(move |conn| ..).await`.
//!
//! `in_transaction` and `publish` take the `conn` of `conn.transaction(|conn| ..)`. They block too, so call them where
//! you call Diesel. [`saga_connection::Database`] has the rules.

use diesel::connection::{AnsiTransactionManager, TransactionManager};
use diesel::r2d2::{self, ConnectionManager, PooledConnection};
use diesel::result::Error;
use diesel::sql_types::{Nullable, Text};
use diesel::{PgConnection, QueryResult, QueryableByName, RunQueryDsl};
use saga_connection::driver::{Blocking, BoxError, BoxFuture, Driver, Query, Statement};
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::spawn_blocking;

pub use saga_connection::MIGRATION;

/// The environment of steps that write through an r2d2 pool.
pub type Database = saga_connection::Database<Diesel>;

/// The transaction of such a step. It dereferences to a [`Connection`].
pub type Transaction = saga_connection::Transaction<Diesel>;

type Manager = ConnectionManager<PgConnection>;

/// The driver Diesel.
#[derive(Debug)]
#[non_exhaustive]
pub enum Diesel {}

/// Your r2d2 pool, to which it dereferences.
#[derive(Debug)]
pub struct Pool {
    pool: r2d2::Pool<Manager>,
    /// A thousand steps may wait for ten connections. If each took a thread to wait, none would be left for the steps
    /// that have a connection, so they wait here instead.
    permits: Arc<Semaphore>,
}

impl From<r2d2::Pool<Manager>> for Pool {
    fn from(pool: r2d2::Pool<Manager>) -> Pool {
        Pool { permits: Arc::new(Semaphore::new(pool.max_size() as usize)), pool }
    }
}

impl Deref for Pool {
    type Target = r2d2::Pool<Manager>;
    fn deref(&self) -> &Self::Target {
        &self.pool
    }
}

/// A connection with an open transaction. If it is dropped in that state, the pool closes it.
pub struct Connection {
    /// `None` while a thread uses it, and after the future of that call was dropped.
    pooled: Option<PooledConnection<Manager>>,
    _permit: OwnedSemaphorePermit,
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Connection")
    }
}

impl Connection {
    /// Runs queries in the step's transaction, on a thread that may block. That thread is in the attempt's span, but
    /// has no task-locals.
    ///
    /// # Errors
    /// Returns the error of `queries`. If you drop the future, the transaction rolls back, and later calls fail.
    pub async fn run<T: Send + 'static>(
        &mut self,
        queries: impl FnOnce(&mut PgConnection) -> QueryResult<T> + Send + 'static,
    ) -> QueryResult<T> {
        let mut pooled = self.pooled.take().ok_or(Error::BrokenTransactionManager)?;
        let span = tracing::Span::current();
        match spawn_blocking(move || (span.in_scope(|| queries(&mut pooled)), pooled)).await {
            Ok((result, pooled)) => {
                self.pooled = Some(pooled);
                result
            }
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime is shutting down.
            Err(_) => Err(Error::BrokenTransactionManager),
        }
    }
}

impl Driver for Diesel {
    type Pool = Pool;
    type Error = Error;
    type Transaction = Box<Connection>;
    type Borrowed<'a> = &'a mut PgConnection;
    type Mode = Blocking;

    fn begin(pool: &Pool) -> BoxFuture<'_, Result<Box<Connection>, BoxError>> {
        Box::pin(async move {
            let (permit, pool) = (pool.permits.clone().acquire_owned().await?, pool.pool.clone());
            let pooled = spawn_blocking(move || pool.get()).await??;
            let mut connection = Connection { pooled: Some(pooled), _permit: permit };
            connection.run(AnsiTransactionManager::begin_transaction).await?;
            Ok(Box::new(connection))
        })
    }

    fn query(transaction: &mut Box<Connection>, statement: Statement) -> Query<'_, Error> {
        Box::pin(transaction.run(|connection| query(connection, statement)))
    }

    fn commit(mut transaction: Box<Connection>) -> BoxFuture<'static, Result<(), Error>> {
        let commit = |connection: &mut PgConnection| match depth(connection) {
            1 => AnsiTransactionManager::commit_transaction(connection),
            // At a greater depth, Diesel would only release a savepoint.
            _ => Err(Error::BrokenTransactionManager),
        };
        Box::pin(async move { transaction.run(commit).await })
    }

    fn roll_back(mut transaction: Box<Connection>) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(async move { transaction.run(AnsiTransactionManager::rollback_transaction).await })
    }

    fn is_in_transaction(connection: &mut Self::Borrowed<'_>) -> bool {
        depth(connection) > 0
    }

    fn query_borrowed<'c>(connection: &'c mut Self::Borrowed<'_>, statement: Statement) -> Query<'c, Error> {
        Box::pin(std::future::ready(query(connection, statement)))
    }

    fn sqlstate(error: &Error) -> Option<String> {
        let Error::DatabaseError(_, information) = error else { return None };
        Some(information.sqlstate()?.as_str().to_owned())
    }
}

/// Returns the number of open transactions and savepoints.
fn depth(connection: &mut PgConnection) -> u32 {
    match AnsiTransactionManager::transaction_manager_status_mut(connection).transaction_depth() {
        Ok(Some(depth)) => depth.get(),
        Ok(None) | Err(_) => 0,
    }
}

#[derive(QueryableByName)]
struct Row {
    #[diesel(sql_type = Nullable<Text>)]
    value: Option<String>,
}

fn query(connection: &mut PgConnection, statement: Statement) -> QueryResult<Option<String>> {
    let mut query = diesel::sql_query(statement.sql).into_boxed();
    for parameter in statement.parameters {
        query = query.bind::<Nullable<Text>, _>(parameter);
    }
    Ok(query.load::<Row>(connection)?.pop().and_then(|row| row.value))
}
