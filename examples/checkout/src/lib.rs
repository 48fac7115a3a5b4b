//! A checkout in an ordinary axum service, with Diesel and Stripe's SDK. The book's page "Add it to an existing
//! service" explains it.
#![allow(missing_docs, reason = "the example stays as short as application code")]

pub mod orders;
pub mod payments;
pub mod saga;
pub mod schema;
pub mod telemetry;
pub mod web;
