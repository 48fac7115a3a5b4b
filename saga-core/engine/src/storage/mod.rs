//! The engine's side of the store: encodes entries, messages and payloads, loads journals, and groups writes into
//! commits.

pub mod bindings;
pub mod codec;
pub(crate) mod family;
pub(crate) mod invocations;
mod large_payloads;
pub(crate) mod metadata;
pub mod new_run;
pub mod progress;
pub mod reviews;
pub(crate) mod writer;
