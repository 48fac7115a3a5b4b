//! The interface that an adapter implements. It has no SQL and no rules.

use crate::error::Error;
use std::ops::Deref;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

pub use crate::error::BoxError;

/// A boxed future.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// An SQL statement with text parameters. It returns at most one row, with one text column named `value`.
///
/// If the driver has the choice, do not keep it prepared on the server, because a pooler may share sessions.
#[non_exhaustive]
pub struct Statement {
    /// The SQL, which contains no user input.
    pub sql: String,
    /// The values of `$1`, `$2` and so on. Bind each with the type `text`.
    pub parameters: Vec<Option<String>>,
}

/// Omits the parameters, which may contain payloads.
impl std::fmt::Debug for Statement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Statement").field("sql", &self.sql).finish_non_exhaustive()
    }
}

impl Statement {
    pub(crate) fn new(sql: impl Into<String>) -> Statement {
        Statement { sql: sql.into(), parameters: Vec::new() }
    }

    /// `schema` must be a validated, quoted identifier.
    pub(crate) fn in_schema(template: &str, schema: &str) -> Statement {
        Statement::new(template.replace("{schema}", schema))
    }

    pub(crate) fn bind(self, value: impl ToString) -> Statement {
        self.bind_optional(Some(value))
    }

    pub(crate) fn bind_optional(mut self, value: Option<impl ToString>) -> Statement {
        self.parameters.push(value.map(|value| value.to_string()));
        self
    }
}

/// The future of a [`Statement`]. Its value is `None` if there is no row, or if the column is null.
pub type Query<'a, E> = BoxFuture<'a, Result<Option<String>, E>>;

/// A PostgreSQL driver and its pool.
pub trait Driver: 'static {
    /// The application's pool.
    type Pool: Send + Sync + 'static;
    /// The error of a statement.
    type Error: std::error::Error + Send + Sync + 'static;
    /// A connection of the pool with an open transaction. Steps use its target. Dropping it must roll back promptly,
    /// even in the middle of a statement.
    type Transaction: Deref + Send + 'static;
    /// The way in which the application passes a transaction that it has begun itself.
    type Borrowed<'a>: Send + 'a;
    /// Whether the application awaits the calls that take a [`Driver::Borrowed`]: [`Async`] or [`Blocking`].
    type Mode: Mode;

    /// Takes a connection from the pool, and begins a transaction. The future is never dropped before it ends.
    fn begin(pool: &Self::Pool) -> BoxFuture<'_, Result<Self::Transaction, BoxError>>;

    /// Runs a statement, without blocking the thread.
    fn query(transaction: &mut Self::Transaction, statement: Statement) -> Query<'_, Self::Error>;

    /// Commits the whole transaction, or fails.
    fn commit(transaction: Self::Transaction) -> BoxFuture<'static, Result<(), Self::Error>>;

    /// Rolls the transaction back.
    fn roll_back(transaction: Self::Transaction) -> BoxFuture<'static, Result<(), Self::Error>>;

    /// Returns whether the application's connection has an open transaction.
    fn is_in_transaction(borrowed: &mut Self::Borrowed<'_>) -> bool;

    /// Runs a statement in the application's transaction. A [`Blocking`] driver blocks, and returns a ready future.
    fn query_borrowed<'c>(borrowed: &'c mut Self::Borrowed<'_>, statement: Statement) -> Query<'c, Self::Error>;

    /// Returns the error's SQLSTATE, if it comes from the server.
    fn sqlstate(error: &Self::Error) -> Option<String>;
}

/// The way in which a driver's calls return.
pub trait Mode {
    /// `T`, or a future of it.
    type Answer<'a, T: Send + 'static>;

    /// Converts the future of a call.
    #[doc(hidden)]
    fn answer<'a, T: Send + 'static>(future: BoxFuture<'a, T>) -> Self::Answer<'a, T>;
}

/// The mode of a driver whose calls return futures.
#[derive(Debug)]
#[non_exhaustive]
pub enum Async {}

impl Mode for Async {
    type Answer<'a, T: Send + 'static> = BoxFuture<'a, T>;

    fn answer<'a, T: Send + 'static>(future: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
        future
    }
}

/// The mode of a driver whose calls block.
#[derive(Debug)]
#[non_exhaustive]
pub enum Blocking {}

impl Mode for Blocking {
    type Answer<'a, T: Send + 'static> = T;

    fn answer<'a, T: Send + 'static>(mut future: BoxFuture<'a, T>) -> Self::Answer<'a, T> {
        // The future awaits only the driver's ready futures, so the first poll completes it.
        loop {
            if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                return value;
            }
        }
    }
}

pub(crate) fn driver_error<D: Driver>(error: D::Error) -> Error {
    Error::Driver { sqlstate: D::sqlstate(&error), error: Box::new(error) }
}

/// An open transaction without the type of its driver, so that the code which uses it is compiled once.
#[doc(hidden)]
pub trait Execute: Send {
    /// Runs a statement.
    fn execute(&mut self, statement: Statement) -> Query<'_, Error>;
}

/// A transaction that the application has begun.
pub(crate) struct Borrowed<'a, D: Driver>(D::Borrowed<'a>);

impl<'a, D: Driver> Borrowed<'a, D> {
    /// Returns `None` if the connection has no open transaction.
    pub(crate) fn erased(mut borrowed: D::Borrowed<'a>) -> Option<Box<dyn Execute + 'a>> {
        if D::is_in_transaction(&mut borrowed) { Some(Box::new(Borrowed::<D>(borrowed))) } else { None }
    }
}

impl<D: Driver> Execute for Borrowed<'_, D> {
    fn execute(&mut self, statement: Statement) -> Query<'_, Error> {
        let query = D::query_borrowed(&mut self.0, statement);
        Box::pin(async move { query.await.map_err(driver_error::<D>) })
    }
}
