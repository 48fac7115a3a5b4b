//! The engine's source of randomness: the system, or a counter that makes a simulation repeatable.

use saga_model::run::RunId;
use std::sync::atomic::{AtomicU64, Ordering};
use uuid::Uuid;

#[derive(Debug, Default)]
pub(crate) enum Random {
    #[default]
    System,
    /// Constant jitter and sequential IDs. Only a simulation of restores derives IDs, because it fixes its first one.
    /// `prefix` is the upper half of each ID.
    Deterministic { prefix: u64, count: AtomicU64, derives_ids: bool },
}

impl Random {
    /// Creates a deterministic source. Each `worker` generates distinct IDs.
    pub(crate) fn deterministic(worker: u32) -> Random {
        Random::Deterministic { prefix: 0, count: AtomicU64::new((u64::from(worker) << 32) + 1), derives_ids: false }
    }

    /// Returns a number between 0 and 1.
    pub(crate) fn jitter(&self) -> f64 {
        match self {
            // Uses the bits of a random UUID, which avoids another dependency.
            Random::System => f64::from(Uuid::new_v4().as_u64_pair().1 as u32) / f64::from(u32::MAX),
            Random::Deterministic { .. } => 0.5,
        }
    }

    /// Returns whether IDs and jitter are the same in each execution.
    pub(crate) fn is_deterministic(&self) -> bool {
        matches!(self, Random::Deterministic { .. })
    }

    /// Returns whether new IDs follow from their cause. A simulation's runs must sort in the same order each time.
    pub(crate) fn derives_ids(&self) -> bool {
        !matches!(self, Random::Deterministic { derives_ids: false, .. })
    }

    /// Returns `derived`, or a sequential ID.
    pub(crate) fn run_id(&self, derived: RunId) -> RunId {
        if self.derives_ids() { derived } else { RunId(self.uuid()) }
    }

    pub(crate) fn uuid(&self) -> Uuid {
        match self {
            Random::System => Uuid::new_v4(),
            Random::Deterministic { prefix, count, .. } => {
                Uuid::from_u64_pair(*prefix, count.fetch_add(1, Ordering::Relaxed))
            }
        }
    }
}
