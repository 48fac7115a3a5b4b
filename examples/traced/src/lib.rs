//! An order with a payment as its child, and what connects their spans to OpenTelemetry.
#![allow(missing_docs, reason = "it is written as its readers would write it")]

pub mod order;
pub mod propagator;
