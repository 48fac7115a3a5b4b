//! The parts of a [`Situation`](super::Situation) that do not come from the journal: inbox items, the body's requests,
//! permits, and the engine's retry policies.

pub(crate) mod binding;
pub(crate) mod command;
pub mod directive;
pub(crate) mod key_stall;
pub(crate) mod lost_inputs;
pub(crate) mod pending;
pub(crate) mod permits;
pub(crate) mod reports;
pub(crate) mod retries;
