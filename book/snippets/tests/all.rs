//! The tests of the book's snippets, in one binary: each further binary would compile and link the shared code again.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

pub mod compiler_chapter;
pub mod conformance;
pub mod examples;
pub mod production;
pub mod proving;
pub mod readme;
pub mod recipes;
