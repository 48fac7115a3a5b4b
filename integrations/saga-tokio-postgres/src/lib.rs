//! Exactly-once steps of typed-sagas on your own pool of deadpool-postgres.
//!
//! A step uses its transaction like a client: `tx.execute(..)`, or `&**tx` for a function that takes one.
//! `in_transaction` and `publish` take a `&tx` of tokio-postgres or deadpool-postgres. [`saga_connection::Database`]
//! has the rules.

use deadpool_postgres::{Object, Pool};
use saga_connection::driver::{Async, BoxError, BoxFuture, Driver, Query, Statement};
use std::ops::Deref;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Error};

pub use saga_connection::MIGRATION;

/// The environment of steps that write through a `deadpool_postgres::Pool`.
pub type Database = saga_connection::Database<TokioPostgres>;

/// The transaction of such a step. It dereferences to a `deadpool_postgres::Client`, but not mutably: that client's
/// `transaction()` would commit the step's writes early. For a savepoint, send the SQL.
pub type Transaction = saga_connection::Transaction<TokioPostgres>;

/// The driver tokio-postgres.
#[derive(Debug)]
#[non_exhaustive]
pub enum TokioPostgres {}

/// A client of the pool with an open transaction. The driver's own `Transaction` only borrows its client.
#[derive(Debug)]
pub struct OpenTransaction {
    /// Holds one client, until the transaction ends.
    client: Option<Object>,
}

impl OpenTransaction {
    async fn end(mut self, sql: &str) -> Result<(), Error> {
        self.batch_execute(sql).await?;
        self.client = None;
        Ok(())
    }
}

/// Closes the connection of a transaction that has not ended, because the pool would not roll it back.
impl Drop for OpenTransaction {
    fn drop(&mut self) {
        drop(self.client.take().map(Object::take));
    }
}

impl Deref for OpenTransaction {
    type Target = Object;
    fn deref(&self) -> &Object {
        self.client.as_ref().unwrap_or_else(|| unreachable!("only the end of the transaction takes its client"))
    }
}

impl Driver for TokioPostgres {
    type Pool = Pool;
    type Error = Error;
    type Transaction = OpenTransaction;
    type Borrowed<'a> = &'a tokio_postgres::Transaction<'a>;
    type Mode = Async;

    fn begin(pool: &Pool) -> BoxFuture<'_, Result<OpenTransaction, BoxError>> {
        Box::pin(async move {
            let transaction = OpenTransaction { client: Some(pool.get().await?) };
            transaction.batch_execute("BEGIN").await?;
            Ok(transaction)
        })
    }

    fn query(transaction: &mut OpenTransaction, statement: Statement) -> Query<'_, Error> {
        Box::pin(query(transaction, statement))
    }

    fn commit(transaction: OpenTransaction) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(transaction.end("COMMIT"))
    }

    fn roll_back(transaction: OpenTransaction) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(transaction.end("ROLLBACK"))
    }

    fn is_in_transaction(_: &mut Self::Borrowed<'_>) -> bool {
        true
    }

    fn query_borrowed<'c>(transaction: &'c mut Self::Borrowed<'_>, statement: Statement) -> Query<'c, Error> {
        Box::pin(query(transaction.client(), statement))
    }

    fn sqlstate(error: &Error) -> Option<String> {
        Some(error.code()?.code().to_owned())
    }
}

async fn query(client: &Client, statement: Statement) -> Result<Option<String>, Error> {
    let parameters = statement.parameters.iter().map(|parameter| (parameter as &(dyn ToSql + Sync), Type::TEXT));
    let parameters = Vec::from_iter(parameters);
    match client.query_typed(&statement.sql, &parameters).await?.first() {
        Some(row) => row.try_get("value"),
        None => Ok(None),
    }
}
