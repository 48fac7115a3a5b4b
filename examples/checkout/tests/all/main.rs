//! The checkout's tests, on PostgreSQL and localstripe.
#![allow(clippy::unwrap_used, clippy::panic, reason = "test code")]

mod bad_requests;
mod collector;
mod end_to_end;
mod errors;
mod http;
mod kills;
mod localstripe;
mod parent_and_child;
mod service;
mod shop;
mod simulation;
mod traces;
