//! The in-process state that a worker's tasks, its drivers and its client share: registered sagas, leases, slots and
//! queues. `shared::Shared` bundles it.

pub mod body;
pub(crate) mod breaker_waiters;
pub(crate) mod breakers;
pub(crate) mod completion;
pub(crate) mod concurrent;
pub(crate) mod crash_throttle;
pub(crate) mod findings;
pub mod hooks;
pub(crate) mod incidents;
mod input_uses;
pub(crate) mod key_scans;
pub(crate) mod leases;
pub(crate) mod limit_order;
pub(crate) mod limit_queue;
pub(crate) mod limit_waiters;
pub(crate) mod limits;
pub(crate) mod losses;
pub(crate) mod names;
pub(crate) mod namesakes;
pub(crate) mod overrides;
pub(crate) mod paused_time;
pub(crate) mod polling;
pub(crate) mod profile;
pub(crate) mod queue_place;
pub(crate) mod random;
pub mod registry;
pub(crate) mod revisions;
pub(crate) mod run_waker;
pub(crate) mod settings;
pub(crate) mod shared;
pub(crate) mod slots;
#[cfg(feature = "testing")]
pub mod snapshot;
pub(crate) mod unsent;
pub(crate) mod vitals;
