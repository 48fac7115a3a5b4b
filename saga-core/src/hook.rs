//! Code that runs around every attempt, for task-locals, error reporting and metrics.

pub use saga_engine::runtime::hooks::{AttemptHook, AttemptInfo, Next};
