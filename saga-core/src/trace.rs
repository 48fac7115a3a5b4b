//! Carries a [W3C trace context](https://www.w3.org/TR/trace-context/) through the store, so that one trace spans the caller, every worker and every child of a run.
//!
//! The library makes `tracing` spans and knows no tracer. A [`Propagator`] connects the two.

pub use saga_engine::telemetry::trace::{AlreadySet, Propagator, TraceContext, set_propagator};
