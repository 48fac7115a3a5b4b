//! Concurrency and rate limits on steps and tenants.

pub mod blocked_branches;
pub mod late_register_writes;
pub mod permits;
pub mod tenants;
