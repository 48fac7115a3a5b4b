//! The tests of the webhooks, in one binary: each further binary would compile and link the shared code again.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod formats;
mod patience;
#[cfg(feature = "axum")]
mod receiving;
mod telling;
