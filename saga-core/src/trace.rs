//! The engine's spans and log events, and one trace that covers the caller, every worker and every child of a run.
//!
//! The library emits `tracing` spans and depends on no particular tracer. A [`Propagator`] connects it to yours.
//!
#![doc = include_str!("docs/trace.md")]

pub use saga_engine::telemetry::trace::{AlreadySet, Propagator, TraceContext, set_propagator, use_short_span_names};
