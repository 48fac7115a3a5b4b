//! Workers: commits, caching, claims, leases and takeovers.

pub mod commits;
pub mod overrides;
pub mod pacing;
pub mod registration;
pub mod run_cache;
pub mod stalls;
pub mod takeover;
pub mod virtual_time;
