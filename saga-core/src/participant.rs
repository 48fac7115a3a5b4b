//! For services that sagas call. A request can come twice, or after its own undo: this says what to do then.
//!
//! `saga_postgres::Participant` and `saga_sqlite::Participant` remember the requests in the service's own database, in the service's own transaction.

pub use saga_model::participant::{Action, Undo};
