//! The tests of whole sagas, as one program: built by themselves, each would bring the library once more.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

pub mod accepted;
pub mod adoption;
pub mod aside;
pub mod bad_input;
pub mod beside;
pub mod commits;
pub mod consumed;
pub mod counters;
pub mod drawn_values;
pub mod engine;
pub mod fixtures;
pub mod goldens;
pub mod kept;
pub mod large;
pub mod news;
pub mod notifying;
pub mod numbers;
pub mod operators;
pub mod pacing;
pub mod panics;
pub mod people;
pub mod redaction;
pub mod relay;
pub mod schedules;
pub mod sealed;
pub mod stalls;
pub mod takeover;
pub mod tenants;
pub mod turns;
pub mod undone;
pub mod versions;
pub mod virtual_time;
pub mod waits;
pub mod within;
pub mod wrapped;
