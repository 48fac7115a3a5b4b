//! The embedded store of typed-sagas: one SQLite file. It survives a power failure, and you can read it with `sqlite3`.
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
//! - The store uses a write-ahead log with full synchronisation. It checks both on every connection, and refuses to open where they do not work.
//! - One connection writes, on its own thread. Writes that arrive during a commit go into the next commit together.
//! - Several processes on one machine can use the same file. If another process has locked it, the store waits.
//! - The tables and views are public: [`SCHEMA`] describes them, and has queries for an incident.

mod backend;
mod backup;
mod blobs;
mod claim;
mod columns;
mod connection;
mod disk;
mod fast_path;
mod fault;
mod filter;
mod import;
mod inside;
mod load;
mod mutation;
mod operators;
mod options;
mod outbox;
mod participant;
mod query;
mod read;
mod readers;
mod rows;
mod schema;
mod store;
mod sweep;
mod transaction;
mod updates;
mod wal;
mod watch;
mod write_back;
mod writer;

pub use backup::{backup, restore};
pub use options::SqliteOptions;
pub use participant::Participant;
pub use rusqlite;
pub use store::SqliteStore;
pub use transaction::SqliteTransaction;

/// The description of the tables and views, for people who open the file with `sqlite3`.
#[doc = include_str!("../SCHEMA.md")]
pub const SCHEMA: &str = include_str!("../SCHEMA.md");
