//! Operator actions: decisions, batches, pauses and rewinds.

pub mod amounts;
pub mod client;
pub mod family_pauses;
pub mod random_actions;
pub mod rewind_safety;
pub mod rewinds;
