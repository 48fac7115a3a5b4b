//! The MySQL and MariaDB store of typed-sagas, for many workers on many machines.
//!
//! ```no_run
//! # async fn open() -> Result<(), Box<dyn std::error::Error>> {
//! let store = saga_mysql::MySqlStore::open("mysql://app@localhost/shop").await?;
//! # drop(store);
//! # Ok(())
//! # }
//! ```
//!
//! - It needs MySQL 8.0 or MariaDB 10.6 or later, and refuses a server whose settings could lose a commit.
//! - Any number of processes can share one database. The store locks rows, and retries after deadlocks.
//! - The server's clock decides which runs are due. Workers poll for the runs that other processes make due.
//! - If the response to a commit is lost, the store looks up whether the commit succeeded.
//!
//! The crate uses only the public interface in `saga_core::store::backend`, so it is also a model for other stores.
//!
#![doc = include_str!("docs/server.md")]

mod backend;
mod blobs;
mod caller_transaction;
mod connection;
mod isolation;
mod options;
mod outbox;
mod schema;
mod server;
mod shared_transaction;
mod statements;
mod step_transaction;
mod store;
mod swaps;

pub use isolation::IsolationLevel;
pub use options::MySqlOptions;
#[doc(no_inline)]
pub use sqlx;
pub use step_transaction::MySqlTransaction;
pub use store::MySqlStore;
