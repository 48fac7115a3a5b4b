//! Where an engine takes chance from: the system, or a count, so that a simulated run can be run again.

use saga_model::run::RunId;
use std::sync::atomic::{AtomicU64, Ordering};
use uuid::Uuid;

/// A source of chance.
#[derive(Debug, Default)]
pub(crate) enum Random {
    #[default]
    System,
    /// Always the middle, and identities in order.
    Deterministic(AtomicU64),
}

impl Random {
    /// No two workers draw the same identities.
    pub(crate) fn deterministic(worker: u32) -> Random {
        Random::Deterministic(AtomicU64::new((u64::from(worker) << 32) + 1))
    }

    /// A number between 0 and 1, for jitter.
    pub(crate) fn jitter(&self) -> f64 {
        match self {
            // From a random identity, which is at hand.
            Random::System => f64::from(Uuid::new_v4().as_u64_pair().1 as u32) / f64::from(u32::MAX),
            Random::Deterministic(_) => 0.5,
        }
    }

    /// Whether time is virtual, and passes by itself: then nobody looks at the clock who has nothing to do.
    pub(crate) fn is_simulated(&self) -> bool {
        matches!(self, Random::Deterministic(_))
    }

    /// The ID of a run that another run starts. Runs that one commit creates sort in the order of their calls.
    pub(crate) fn run_id(&self, drawn: RunId) -> RunId {
        if self.is_simulated() { drawn } else { RunId::fresh() }
    }

    /// A fresh identity.
    pub(crate) fn uuid(&self) -> Uuid {
        match self {
            Random::System => Uuid::new_v4(),
            Random::Deterministic(count) => Uuid::from_u64_pair(0, count.fetch_add(1, Ordering::Relaxed)),
        }
    }
}
