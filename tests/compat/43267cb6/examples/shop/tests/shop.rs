//! All of the shop's tests, in one binary.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a panic is how a test fails")]

#[cfg(unix)]
mod books;
mod contracts;
#[cfg(unix)]
mod drill;
#[cfg(unix)]
mod end_to_end;
mod mocks;
#[cfg(unix)]
mod outage;
#[cfg(unix)]
mod process;
#[cfg(unix)]
mod proxy;
mod simulation;
mod unit;
