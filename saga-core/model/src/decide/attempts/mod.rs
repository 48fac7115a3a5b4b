//! One execution of a step, of its check or of its undo: what it waits for before it starts, and how its end is
//! recorded. Whether an attempt is safe at all is decided in `steps` and `undo`.

pub(crate) mod blob_store;
pub mod breakers;
pub(crate) mod failures;
pub(crate) mod in_flight;
pub(crate) mod interruptions;
pub(crate) mod key_expiry;
pub mod once;
pub(crate) mod outcome;
pub(crate) mod start;
pub(crate) mod takeover;
