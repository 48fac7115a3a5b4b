//! The integration tests of whole sagas, grouped by subject. They form one executable, because each additional one
//! would link the library again.
//!
//! `fixtures` and `harness` hold the shared steps, sagas and helpers.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

pub mod accepted;
#[path = "../src/bin/billing-worker/billing.rs"]
mod billing;
pub mod exclusive_keys;
pub mod fixtures;
pub mod harness;
pub mod intent;
pub mod limits;
pub mod load;
pub mod macros;
pub mod names;
pub mod observability;
pub mod operators;
pub mod outbox_relay;
pub mod payloads;
pub mod reports;
pub mod reviews;
pub mod runs;
pub mod signals;
pub mod states;
pub mod steps;
pub mod versions;
pub mod workers;
