//! Metrics, spans, trace propagation and diagnostics. Nothing here affects what a run does.

pub(crate) mod blocked_threads;
pub(crate) mod claim_stats;
pub mod metrics;
pub mod run_log;
pub(crate) mod spans;
pub mod terminal;
pub mod trace;
