//! All tests of the snippets in one binary, so that the shared code is linked once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

pub mod adyen;
pub mod alerts;
pub mod backend;
pub mod compiler_chapter;
pub mod conformance;
pub mod examples;
pub mod http;
pub mod http_recipes;
pub mod metrics;
pub mod readme;
pub mod recipes;
pub mod rolling_deploy;
pub mod stripe;
