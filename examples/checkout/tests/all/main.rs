//! The checkout's tests, on PostgreSQL and localstripe.
#![allow(clippy::unwrap_used, clippy::panic, reason = "test code")]

mod end_to_end;
mod errors;
mod http;
mod kills;
mod localstripe;
mod service;
mod shop;
mod simulation;
