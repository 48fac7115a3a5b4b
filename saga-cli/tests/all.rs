//! All tests of the `saga` command in one binary, so that the shared code is compiled and linked only once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod command;
mod outbox;
mod reconcile;
