//! The embedded store of typed-sagas: one SQLite file that survives a power failure and that `sqlite3` can read.
//!
//! ```
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let folder = tempfile::tempdir()?;
//! # let path = folder.path().join("sagas.db");
//! let store = saga_sqlite::SqliteStore::open(path)?;
//! # drop(store);
//! # Ok(())
//! # }
//! ```
//!
//! - The store uses a write-ahead log with `synchronous = FULL`. It verifies both on every connection, and refuses to
//!   open where they do not work.
//! - One connection writes, on its own thread. Writes that arrive during a commit are batched into the next one.
//! - Several processes on one machine can use the same file. If another process has locked it, the store waits.
//! - Each worker locks a file next to the database, so that others can take over its runs as soon as its process ends.
//! - The tables and views are public. [`SCHEMA`] documents them, with queries for investigating an incident.
//!
#![doc = include_str!("docs/files.md")]

mod backend;
mod backup;
mod blobs;
mod caller_transaction;
mod claim;
mod connection;
mod database;
mod decode;
mod fast_path;
mod fault;
mod file_system;
mod filter;
mod import;
mod instrument;
mod load;
mod mutation;
mod operator_reads;
mod options;
mod orphans;
mod outbox;
mod participant;
mod query;
mod read;
mod readers;
mod rows;
mod schema;
mod store;
mod takeover;
mod transaction;
mod updates;
mod versions;
mod wal;
mod worker_lock;
mod write_back;
mod writer;

pub use backup::{backup, restore};
#[doc(hidden)]
pub use instrument::instrument_connections;
pub use options::SqliteOptions;
pub use participant::Participant;
#[doc(no_inline)]
pub use rusqlite;
pub use store::SqliteStore;
pub use transaction::SqliteTransaction;

/// The documentation of the tables and views, in Markdown.
#[doc = include_str!("../SCHEMA.md")]
pub const SCHEMA: &str = include_str!("../SCHEMA.md");
