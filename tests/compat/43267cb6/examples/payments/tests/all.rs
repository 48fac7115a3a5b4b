//! All of the library's tests, in one binary.
#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod account_input;
mod releases;
mod second_account;
mod simulation;
