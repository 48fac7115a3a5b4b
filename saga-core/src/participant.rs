//! Idempotency for the services that sagas call: how to handle a request that arrives twice, or after its undo.
//!
//! `saga_postgres::Participant` and `saga_sqlite::Participant` record the requests in the service's own database and
//! transaction.

pub use saga_model::participant::{Action, Undo};
