//! All tests of the partial recovery example in one binary, so that the shared code is compiled and linked only once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod browser;
mod show;
mod webhook;
