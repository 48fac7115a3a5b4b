//! All tests of the approval example in one binary, so that the shared code is compiled and linked only once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod browser;
mod chromium;
mod editors;
mod faults;
mod gateway_process;
mod keys_and_slots;
mod office;
mod process;
