//! The adapter for sqlx 0.9.
//!
//! A step uses its transaction like a connection: `sqlx::query(..).execute(&mut **tx)`. `in_transaction` and `publish`
//! take sqlx's `&mut tx`.

use crate::driver::{Async, BoxError, BoxFuture, Driver, Execute, Query, Statement, driver_error};
use crate::error::Error;
use sqlx::{AssertSqlSafe, Connection, PgConnection, PgPool, Postgres};

pub use crate::barriers::MIGRATION;

/// The environment of steps that write through a `PgPool`.
pub type Database = crate::database::Database<Sqlx>;

/// The transaction of such a step. It dereferences to a `PgConnection`.
pub type Transaction = crate::transaction::Transaction<Sqlx>;

/// The driver sqlx 0.9.
#[derive(Debug)]
#[non_exhaustive]
pub enum Sqlx {}

impl Driver for Sqlx {
    type Pool = PgPool;
    type Error = sqlx::Error;
    type Transaction = sqlx::Transaction<'static, Postgres>;
    type Borrowed<'a> = &'a mut PgConnection;
    type Mode = Async;

    fn begin(pool: &PgPool) -> BoxFuture<'_, Result<Self::Transaction, BoxError>> {
        Box::pin(async move { Ok(pool.begin().await?) })
    }

    fn query(transaction: &mut Self::Transaction, statement: Statement) -> Query<'_, sqlx::Error> {
        StoreConnection { connection: transaction, is_persistent: false }.query(statement)
    }

    fn commit(transaction: Self::Transaction) -> BoxFuture<'static, Result<(), sqlx::Error>> {
        Box::pin(transaction.commit())
    }

    fn roll_back(transaction: Self::Transaction) -> BoxFuture<'static, Result<(), sqlx::Error>> {
        Box::pin(transaction.rollback())
    }

    fn is_in_transaction(connection: &mut Self::Borrowed<'_>) -> bool {
        connection.is_in_transaction()
    }

    fn query_borrowed<'c>(connection: &'c mut Self::Borrowed<'_>, statement: Statement) -> Query<'c, sqlx::Error> {
        StoreConnection { connection, is_persistent: false }.query(statement)
    }

    fn sqlstate(error: &sqlx::Error) -> Option<String> {
        Some(error.as_database_error()?.code()?.into_owned())
    }
}

/// A connection that runs [`Statement`]s. `saga-postgres` uses it too, and knows whether a pooler shares its sessions.
#[doc(hidden)]
#[derive(Debug)]
pub struct StoreConnection<'a> {
    /// The connection.
    pub connection: &'a mut PgConnection,
    /// Whether statements stay prepared on the server.
    pub is_persistent: bool,
}

impl<'a> StoreConnection<'a> {
    /// Runs a statement.
    pub fn query(self, statement: Statement) -> Query<'a, sqlx::Error> {
        let mut query = sqlx::query_scalar(AssertSqlSafe(statement.sql)).persistent(self.is_persistent);
        for parameter in statement.parameters {
            query = query.bind(parameter);
        }
        Box::pin(async move { Ok(query.fetch_optional(self.connection).await?.flatten()) })
    }
}

impl Execute for StoreConnection<'_> {
    fn execute(&mut self, statement: Statement) -> Query<'_, Error> {
        let query = StoreConnection { connection: self.connection, is_persistent: self.is_persistent }.query(statement);
        Box::pin(async move { query.await.map_err(driver_error::<Sqlx>) })
    }
}
