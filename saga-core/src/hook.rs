//! Code that runs around every attempt, for task-locals, error reporting and metrics.
//!
#![doc = include_str!("docs/hook.md")]

pub use saga_engine::runtime::hooks::{AttemptHook, AttemptInfo, Next};
