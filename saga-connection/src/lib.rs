//! Exactly-once steps on the application's own PostgreSQL connection, with any driver.
//!
//! A [`Database`] wraps your pool. A step that declares `transactional(own_connection)` takes it as its environment,
//! and gets a [`Transaction`]. The engine's store can be anywhere. If it is in the same database, the `Database` also
//! starts, signals and cancels runs in your transactions, and writes to the outbox.
//!
//! Use the aliases of both types from your driver's adapter:
//!
//! | driver | adapter |
//! | --- | --- |
//! | sqlx 0.9 | the module `sqlx` of this crate, behind the feature of that name |
//! | sqlx 0.8 | `saga-sqlx08` |
//! | Diesel | `saga-diesel` |
//! | diesel-async | `saga-diesel-async` |
//! | SeaORM 1 and 2 | `saga-sea-orm` |
//! | tokio-postgres | `saga-tokio-postgres` |
//!
//! For another driver, implement [`driver::Driver`].

mod barriers;
mod caller_transaction;
mod database;
pub mod driver;
mod error;
mod escape;
mod outbox;
mod shared_store;
#[cfg(feature = "sqlx")]
pub mod sqlx;
mod text;
mod transaction;

pub use barriers::MIGRATION;
pub use database::{CommitItYourself, Database};
pub use error::Error;
pub use shared_store::SharedStore;
pub use transaction::Transaction;

/// The parts that `saga-postgres` shares. They can change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::barriers::DURABLE_COMMIT;
    pub use crate::caller_transaction::perform;
    pub use crate::outbox::insert_message;

    /// The escaping of text in the store.
    pub mod escape {
        pub use crate::escape::{escape, unescape};
    }
}
