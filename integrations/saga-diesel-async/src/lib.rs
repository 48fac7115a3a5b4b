//! Exactly-once steps of typed-sagas on your own pool of diesel-async, on PostgreSQL.
//!
//! Enable the feature `deadpool` or `bb8`, and pass that pool to `Database::new`.
//!
//! A step passes `&mut **tx` to its queries. `in_transaction` and `publish` take the `conn` of `conn.transaction(..)`.
//! [`saga_connection::Database`] has the rules.

mod pool;

use diesel::result::Error;
use diesel::sql_types::{Nullable, Text};
use diesel::{QueryResult, QueryableByName};
use diesel_async::{AnsiTransactionManager, AsyncPgConnection, RunQueryDsl, TransactionManager};
use pool::Pooled;
use saga_connection::driver::{Async, BoxError, BoxFuture, Driver, Query, Statement};
use std::fmt;
use std::ops::{Deref, DerefMut};

pub use pool::Pool;
pub use saga_connection::MIGRATION;

/// The environment of steps that write through a pool of diesel-async.
pub type Database = saga_connection::Database<DieselAsync>;

/// The transaction of such a step. It dereferences to an `AsyncPgConnection`.
pub type Transaction = saga_connection::Transaction<DieselAsync>;

/// The driver diesel-async.
#[derive(Debug)]
#[non_exhaustive]
pub enum DieselAsync {}

/// A connection of the pool with an open transaction.
pub struct OpenTransaction {
    /// Holds one connection, until it is dropped.
    pooled: Option<Pooled>,
}

impl fmt::Debug for OpenTransaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OpenTransaction")
    }
}

/// Rolls back in a task. deadpool would keep the transaction and its locks until someone asks for that connection.
impl Drop for OpenTransaction {
    fn drop(&mut self) {
        if let Some(mut pooled) = self.pooled.take()
            && depth(&mut pooled) > 0
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(async move { roll_back(&mut pooled).await });
        }
    }
}

impl Deref for OpenTransaction {
    type Target = AsyncPgConnection;
    fn deref(&self) -> &AsyncPgConnection {
        self.pooled.as_ref().unwrap_or_else(|| unreachable!("only `drop` takes the connection"))
    }
}

impl DerefMut for OpenTransaction {
    fn deref_mut(&mut self) -> &mut AsyncPgConnection {
        self.pooled.as_mut().unwrap_or_else(|| unreachable!("only `drop` takes the connection"))
    }
}

impl Driver for DieselAsync {
    type Pool = Pool;
    type Error = Error;
    type Transaction = OpenTransaction;
    type Borrowed<'a> = &'a mut AsyncPgConnection;
    type Mode = Async;

    fn begin(pool: &Pool) -> BoxFuture<'_, Result<OpenTransaction, BoxError>> {
        Box::pin(async move {
            let mut transaction = OpenTransaction { pooled: Some(pool.get().await?) };
            AnsiTransactionManager::begin_transaction(&mut *transaction).await?;
            Ok(transaction)
        })
    }

    fn query(transaction: &mut OpenTransaction, statement: Statement) -> Query<'_, Error> {
        Box::pin(query(transaction, statement))
    }

    fn commit(mut transaction: OpenTransaction) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(async move {
            match depth(&mut transaction) {
                1 => AnsiTransactionManager::commit_transaction(&mut *transaction).await,
                // The step has dropped the future of a nested transaction. Diesel would only release its savepoint.
                _ => Err(Error::BrokenTransactionManager),
            }
        })
    }

    fn roll_back(mut transaction: OpenTransaction) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(async move { roll_back(&mut transaction).await })
    }

    fn is_in_transaction(connection: &mut Self::Borrowed<'_>) -> bool {
        depth(connection) > 0
    }

    fn query_borrowed<'c>(connection: &'c mut Self::Borrowed<'_>, statement: Statement) -> Query<'c, Error> {
        Box::pin(query(connection, statement))
    }

    fn sqlstate(error: &Error) -> Option<String> {
        let Error::DatabaseError(_, information) = error else { return None };
        Some(information.sqlstate()?.as_str().to_owned())
    }
}

/// Returns the number of open transactions and savepoints.
fn depth(connection: &mut AsyncPgConnection) -> u32 {
    match AnsiTransactionManager::transaction_manager_status_mut(connection).transaction_depth() {
        Ok(Some(depth)) => depth.get(),
        Ok(None) | Err(_) => 0,
    }
}

async fn roll_back(connection: &mut AsyncPgConnection) -> QueryResult<()> {
    for _ in 0..depth(connection) {
        AnsiTransactionManager::rollback_transaction(connection).await?;
    }
    Ok(())
}

#[derive(QueryableByName)]
struct Row {
    #[diesel(sql_type = Nullable<Text>)]
    value: Option<String>,
}

async fn query(connection: &mut AsyncPgConnection, statement: Statement) -> QueryResult<Option<String>> {
    let mut query = diesel::sql_query(statement.sql).into_boxed();
    for parameter in statement.parameters {
        query = query.bind::<Nullable<Text>, _>(parameter);
    }
    Ok(query.load::<Row>(connection).await?.pop().and_then(|row| row.value))
}
