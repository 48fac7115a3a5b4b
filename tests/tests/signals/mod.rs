//! Signals, and their races with timeouts and deadlines.

pub mod broken_bodies;
pub mod timeout_races;
pub mod waits;
