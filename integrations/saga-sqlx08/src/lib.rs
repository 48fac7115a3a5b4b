//! Exactly-once steps of typed-sagas on your own pool of sqlx 0.8.
//!
//! A step uses its transaction like a connection: `sqlx::query(..).execute(&mut **tx)`. `in_transaction` and `publish`
//! take sqlx's `&mut tx`. [`saga_connection::Database`] has the rules.

use saga_connection::driver::{Async, BoxError, BoxFuture, Driver, Query, Statement};
use sqlx08::{Connection, Error, PgConnection, PgPool, Postgres};

pub use saga_connection::MIGRATION;

/// The environment of steps that write through a `PgPool`.
pub type Database = saga_connection::Database<Sqlx>;

/// The transaction of such a step. It dereferences to a `PgConnection`.
pub type Transaction = saga_connection::Transaction<Sqlx>;

/// The driver sqlx 0.8.
#[derive(Debug)]
#[non_exhaustive]
pub enum Sqlx {}

impl Driver for Sqlx {
    type Pool = PgPool;
    type Error = Error;
    type Transaction = sqlx08::Transaction<'static, Postgres>;
    type Borrowed<'a> = &'a mut PgConnection;
    type Mode = Async;

    fn begin(pool: &PgPool) -> BoxFuture<'_, Result<Self::Transaction, BoxError>> {
        Box::pin(async move { Ok(pool.begin().await?) })
    }

    fn query(transaction: &mut Self::Transaction, statement: Statement) -> Query<'_, Error> {
        Box::pin(query(transaction, statement))
    }

    fn commit(transaction: Self::Transaction) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(transaction.commit())
    }

    fn roll_back(transaction: Self::Transaction) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(transaction.rollback())
    }

    fn is_in_transaction(connection: &mut Self::Borrowed<'_>) -> bool {
        connection.is_in_transaction()
    }

    fn query_borrowed<'c>(connection: &'c mut Self::Borrowed<'_>, statement: Statement) -> Query<'c, Error> {
        Box::pin(query(connection, statement))
    }

    fn sqlstate(error: &Error) -> Option<String> {
        Some(error.as_database_error()?.code()?.into_owned())
    }
}

async fn query(connection: &mut PgConnection, statement: Statement) -> Result<Option<String>, Error> {
    let mut query = sqlx08::query_scalar(&statement.sql).persistent(false);
    for parameter in statement.parameters {
        query = query.bind(parameter);
    }
    Ok(query.fetch_optional(connection).await?.flatten())
}
