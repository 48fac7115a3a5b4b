//! The tests of the `saga` command, in one binary: each further binary would compile and link the shared code again.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod command;
mod outbox;
mod reconcile;
