//! All webhook tests in one binary, so that the shared code is compiled and linked only once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod adyen;
mod alerts;
mod backoff;
mod formats;
mod incidents;
mod notifying;
mod proxy;
#[cfg(feature = "axum")]
mod receiving;
#[cfg(feature = "axum")]
mod resolving;
#[cfg(feature = "axum")]
mod stores;
