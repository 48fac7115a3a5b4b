//! Tests that kill workers and servers. They share one binary, because each extra binary would compile and link the
//! shared code again.
//!
//! `SAGA_TEST_STORES` selects the stores, for example `sqlite,mysql`.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod boundaries;
mod deploy;
mod failing_undo;
mod graceful_stop;
mod killed_start;
mod limits;
mod once;
mod promotion;
mod restore_cluster;
mod storm;
mod support;
