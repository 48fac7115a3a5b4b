//! Support for writing inside a caller's transaction, for store authors.
//!
//! Applications use [`StartRun::inside`](crate::StartRun::inside).

pub use saga_engine::client::inside::Answer;
pub use saga_engine::client::inside::request::{JoinsTransactions, KnownRun, OpenTransaction, Request, no_transaction};
