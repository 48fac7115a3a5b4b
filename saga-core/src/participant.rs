//! Idempotency for the services that sagas call: how to handle a request that arrives twice, or after its undo.
//!
//! `saga_postgres::Participant` and `saga_sqlite::Participant` record each request in the service's own transaction.
//!
#![doc = include_str!("docs/participant.md")]

pub use saga_model::participant::{Action, Undo};
