//! For authors of stores: writing in a caller's transaction. Programs use [`StartRun::inside`](crate::StartRun::inside).

pub use saga_engine::client::inside::Answer;
pub use saga_engine::client::inside::request::{JoinsTransactions, KnownRun, OpenTransaction, Request, no_transaction};
