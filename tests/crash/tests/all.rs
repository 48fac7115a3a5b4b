//! The tests of killed workers and servers, in one binary: each further binary would compile and link the shared code again.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod boundaries;
mod failing_undo;
mod graceful;
mod limits;
mod promotion;
mod restore_cluster;
mod starting;
mod storm;
mod support;
