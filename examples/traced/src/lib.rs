//! An order saga with a child saga for its payment, and the propagator that connects their spans to OpenTelemetry.
#![allow(missing_docs, reason = "the example stays as short as application code")]

pub mod order;
pub mod propagator;
