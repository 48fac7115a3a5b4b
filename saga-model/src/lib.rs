//! The data model of typed-sagas, and the pure function that decides what a run does next.
//!
//! Nothing here reads a clock, performs I/O or needs an async runtime, so the engine, the stores and the simulator share it.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.
#![allow(missing_docs, reason = "items that only other internal crates use")]

pub mod canonical;
pub mod contract;
pub mod decide;
pub mod definition;
pub mod exchange;
pub mod journal;
pub mod journaled;
pub mod key;
mod legacy;
pub mod participant;
pub mod payload;
pub mod run;
#[cfg(feature = "schedules")]
pub mod schedule;
pub mod shape;
