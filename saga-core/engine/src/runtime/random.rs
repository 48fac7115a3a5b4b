//! The engine's source of randomness: the system, or a counter that makes a simulation repeatable.

use saga_model::run::RunId;
use std::sync::atomic::{AtomicU64, Ordering};
use uuid::Uuid;

#[derive(Debug, Default)]
pub(crate) enum Random {
    #[default]
    System,
    /// Constant jitter and sequential IDs.
    Deterministic(AtomicU64),
}

impl Random {
    /// Creates a deterministic source. Each `worker` generates distinct IDs.
    pub(crate) fn deterministic(worker: u32) -> Random {
        Random::Deterministic(AtomicU64::new((u64::from(worker) << 32) + 1))
    }

    /// Returns a number between 0 and 1.
    pub(crate) fn jitter(&self) -> f64 {
        match self {
            // Uses the bits of a random UUID, which avoids another dependency.
            Random::System => f64::from(Uuid::new_v4().as_u64_pair().1 as u32) / f64::from(u32::MAX),
            Random::Deterministic(_) => 0.5,
        }
    }

    /// Returns whether this is a simulation. Its virtual time skips ahead, so idle tasks must not poll.
    pub(crate) fn is_simulated(&self) -> bool {
        matches!(self, Random::Deterministic(_))
    }

    /// Returns `derived`, or a sequential ID in a simulation, whose runs must sort in the same order each time.
    pub(crate) fn run_id(&self, derived: RunId) -> RunId {
        if self.is_simulated() { RunId(self.uuid()) } else { derived }
    }

    pub(crate) fn uuid(&self) -> Uuid {
        match self {
            Random::System => Uuid::new_v4(),
            Random::Deterministic(count) => Uuid::from_u64_pair(0, count.fetch_add(1, Ordering::Relaxed)),
        }
    }
}
