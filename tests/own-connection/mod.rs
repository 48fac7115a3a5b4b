//! The tests that every adapter for an application's own connection must pass, on a real PostgreSQL server.
//!
//! The module that includes this one adapts them to a driver. It has the adapter's `Database` and `Transaction`, and:
//!
//! - `connect(url, size)`, which creates a pool, and `execute(tx, sql)`, which runs SQL in a step;
//! - `acquire`, `begin`, `borrow` and `end`, for a transaction of the application;
//! - `without_transaction`, which is `None` if the types rule that mistake out;
//! - `POOL_MODE`, the most demanding mode of PgBouncer that the driver supports;
//! - `answer`, which awaits the result of a call, unless the driver blocks.

mod barrier;
mod callers;
mod errors;
mod fixture;
mod kills;
mod runs;

use super as adapter;

/// The `answer` of an async driver.
#[allow(dead_code, reason = "a blocking driver does not use it")]
pub(super) async fn awaited<T>(answer: impl Future<Output = T>) -> T {
    answer.await
}
