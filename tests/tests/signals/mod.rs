//! Signals, and their races with timeouts and deadlines.

pub mod timeout_races;
pub mod waits;
