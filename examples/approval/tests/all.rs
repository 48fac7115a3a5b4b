//! The tests of the approval example, in one binary: each further binary would compile and link the shared code again.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod browser;
mod chromium;
mod editors;
mod faults;
mod gateway_process;
mod keys_and_slots;
mod office;
mod process;
