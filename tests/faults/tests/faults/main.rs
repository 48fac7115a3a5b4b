//! Regression tests for faults seen in production, run on every store with one worker and with three. Each module
//! covers one subject, and its `FAULTS` list is the source of this crate's README.
//!
//! `SAGA_TEST_STORES` selects the stores, for example `sqlite,mysql`.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod cancel;
mod catalog;
mod contention;
mod features;
mod harness;
mod idempotency;
mod late_effects;
mod leases;
mod operators;
mod outcomes;
mod payloads;
mod recovery;
mod registry;
mod signals;
mod steps;
mod store_parity;
mod store_selection;
mod termination;
mod time;
mod undo_failures;
mod undo_order;
mod unsent;
mod versions;
