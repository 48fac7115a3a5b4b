//! The clocks that a store can have in a test.

use saga_core::Timestamp;
use saga_core::store::{Clock, ManualClock, SystemClock};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The clock of a store under test.
#[derive(Debug, Clone)]
pub(crate) enum TestClock {
    /// The system clock.
    Real,
    /// A clock that only the test advances.
    Manual(ManualClock),
    /// A clock that runs this many times faster than the system clock, starting at the given instant.
    Fast(u32, Instant),
    /// The system clock plus an offset in seconds.
    Jumping(Arc<AtomicU64>),
}

/// The initial time of manual and fast clocks: 2026-03-12T03:11:13Z.
pub(crate) const START: Timestamp = Timestamp(1_773_285_073_000_000);

impl Clock for TestClock {
    fn now(&self) -> Timestamp {
        match self {
            TestClock::Real => SystemClock.now(),
            TestClock::Manual(clock) => clock.now(),
            TestClock::Fast(factor, started) => START.plus(started.elapsed() * *factor),
            TestClock::Jumping(ahead) => SystemClock.now().plus(Duration::from_secs(ahead.load(Ordering::SeqCst))),
        }
    }

    fn steady(&self) -> Option<Duration> {
        matches!(self, TestClock::Real | TestClock::Jumping(_)).then(|| SystemClock.steady()).flatten()
    }
}
