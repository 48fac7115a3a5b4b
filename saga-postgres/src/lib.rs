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
//! - Writes that arrive during a commit are grouped into the next one. Under load, a second connection commits in
//!   parallel. Claims and lease renewals have their own connections, so heavy writing cannot cost a worker its leases.
//! - Any number of processes can share one schema. The store locks rows, checks versions, and retries conflicts.
//! - The server's clock decides which runs are due. Idle workers are woken by `NOTIFY`, and also poll.
//! - If the response to a commit is lost, the store looks up whether the commit succeeded.
//! - A URL can list a primary and its standbys. The store follows failovers: see [`PgOptions::replicated`].
//!
#![doc = include_str!("docs/connections.md")]
//!
#![doc = include_str!("docs/failover.md")]
//!
#![doc = include_str!("docs/urls.md")]
//!
#![doc = include_str!("docs/compatible.md")]

mod backend;
mod batches;
mod blobs;
mod borrowed;
mod caller_transaction;
mod claim;
mod claim_cursor;
mod connect;
mod decode;
mod dedicated_connection;
mod fast_path;
mod fault;
mod filter;
mod grants;
mod idle_connections;
mod kernel_transaction;
mod lease_clock;
mod listen_notify;
mod load;
mod long_transaction;
mod mutation;
mod operators;
mod options;
mod outbox;
mod own_task;
mod participant;
mod pooled_connection;
mod pooler;
mod query;
mod read;
mod registers;
mod rows;
mod schema;
mod select;
mod servers;
mod session;
mod statements;
mod step_transaction;
mod store;
mod timestamptz;
mod uncancellable;
mod workers;
mod write_ahead;
mod write_back;
mod writer;

use saga_connection::internal::escape;

pub use options::PgOptions;
pub use participant::Participant;
#[doc(no_inline)]
pub use sqlx;
pub use step_transaction::PgTransaction;
pub use store::PgStore;
