//! Behaviour under load: backlogs, hanging services, long queues and long journals. All of it is judged by counts.

pub mod breaker_reviews;
pub mod breakers;
pub mod fan_outs;
pub mod gauges;
pub mod isolation;
pub mod journal_limit;
pub mod key_queues;
pub mod keyed_limits;
pub mod limit_queues;
pub mod limit_stalls;
pub mod limit_tenants;
pub mod priorities;
pub mod service;
pub mod slow_store;
