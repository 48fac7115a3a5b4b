//! The publishing gateway: an HTTP service with a durable ledger, idempotency keys and fault injection.
//!
//! - `wire`: the request and reply types.
//! - `faults`: fault injection.
//! - `ledger`: the SQLite database and the business rules.
//! - `service`: the routes, and the points at which faults are injected.
//! - `serve`: the accept loop, which can drop replies.
//! - `client` and `error`: the client, and the classification of its failures.
//! - `command`: the command line.
//!
//! Each module uses only those listed above it. The client uses only `wire`, `faults` and `error`.

pub mod client;
pub mod command;
pub mod error;
pub mod faults;
pub mod ledger;
pub mod serve;
pub mod service;
pub mod wire;

pub use client::Gateway;
pub use error::GatewayError;
