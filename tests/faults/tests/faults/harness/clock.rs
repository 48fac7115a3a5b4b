//! The clocks that a store can have in a test.

use saga_core::Timestamp;
use saga_core::store::{Clock, ManualClock, SystemClock};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The clock of a store under test.
#[derive(Debug, Clone)]
pub(crate) enum TestClock {
    /// The machine's.
    Real,
    /// Stands still until it is moved.
    Manual(ManualClock),
    /// Runs this many times faster than the machine's, from that moment on.
    Fast(u32, Instant),
    /// The machine's, ahead by so many seconds.
    Jumping(Arc<AtomicU64>),
}

/// When clocks that are not the machine's begin: 2026-03-12T03:11:13Z.
pub(crate) const START: Timestamp = Timestamp(1_773_285_073_000_000);

impl Clock for TestClock {
    fn now(&self) -> Timestamp {
        match self {
            TestClock::Real => SystemClock.now(),
            TestClock::Manual(clock) => clock.now(),
            TestClock::Fast(times, began) => START.plus(began.elapsed() * *times),
            TestClock::Jumping(ahead) => SystemClock.now().plus(Duration::from_secs(ahead.load(Ordering::SeqCst))),
        }
    }

    fn steady(&self) -> Option<Duration> {
        matches!(self, TestClock::Real | TestClock::Jumping(_)).then(|| SystemClock.steady()).flatten()
    }
}
