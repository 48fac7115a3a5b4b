//! The PostgreSQL store of typed-sagas, for many workers on many machines.
//!
//! ```no_run
//! # async fn open() -> Result<(), Box<dyn std::error::Error>> {
//! let store = saga_postgres::PgStore::open("postgres://app@localhost/shop").await?;
//! # drop(store);
//! # Ok(())
//! # }
//! ```
//!
//! - Writes that arrive during a commit go into the next commit together. Under high load, a second connection commits beside the first. Claims and
//!   renewals of leases have their own connections, so that a worker does not lose a lease because others write.
//! - Any number of processes can use one schema. The store locks rows, checks versions, and repeats a transaction after a conflict.
//! - The server's clock decides which runs are due. PostgreSQL notifies idle workers of new runs, and they also look for themselves now and then.
//! - If the answer to a commit is lost, the store looks up whether the commit succeeded.
//! - An address can name a primary and its standbys. The store follows a fail-over: see [`PgOptions::replicated`].

mod backend;
mod blobs;
mod claim;
mod claim_cursor;
mod connect;
mod dedicated_connection;
mod escape;
mod fast_path;
mod fault;
mod filter;
mod grants;
mod inside;
mod instant;
mod lease_clock;
mod listen_notify;
mod load;
mod long_transaction;
mod mutation;
mod operators;
mod options;
mod outbox;
mod participant;
mod pooled_connection;
mod pooler;
mod query;
mod read;
mod rows;
mod schema;
mod servers;
mod session;
mod statements;
mod store;
mod transaction;
mod tx;
mod uncancellable;
mod workers;
mod write_back;
mod writer;

pub use options::PgOptions;
pub use participant::Participant;
pub use sqlx;
pub use store::PgStore;
pub use transaction::PgTransaction;
