//! Tests of a running engine: health checks, logs, gauges and paused time.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod earlier_effects;
mod gauges;
mod health;
mod hooks;
mod key_policy;
mod logs;
mod long_outages;
mod other_runtime;
mod outages;
mod paused_time;
mod recovery;
mod run_context;
mod run_due;
mod shared_keys;
