//! The tests of the `testing` module, in one binary. The book shows parts of them.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

pub mod bodies;
pub mod contracts;
pub mod flows;
pub mod gateway;
pub mod libraries;
pub mod localstripe;
pub mod records;
pub mod steps;
pub mod transactional;
