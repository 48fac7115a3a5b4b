//! Metrics and trace context. The tests of logs are separate executables: `secrets.rs` and `telemetry.rs`.

pub mod metrics;
pub mod review_metrics;
pub mod trace_context;
