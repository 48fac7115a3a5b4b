//! Support for writing inside a caller's transaction, for store authors.
//!
//! Applications use [`StartRun::in_transaction`](crate::StartRun::in_transaction).

pub use saga_engine::client::inside::Answer;
pub use saga_engine::client::inside::request::{JoinsTransactions, KnownRun, OpenTransaction, Request, no_transaction};
