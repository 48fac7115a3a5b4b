//! Clocks for in-process stores.

use saga_model::run::Timestamp;
use std::fmt;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant, SystemTime};

/// A source of time for in-process stores. A store on a database server uses the server's clock instead.
pub trait Clock: fmt::Debug + Send + Sync + 'static {
    /// Returns the current time.
    fn now(&self) -> Timestamp;

    /// Returns the monotonic time since an arbitrary origin, or `None` if this clock never jumps. [`Pace`](super::Pace)
    /// uses it to detect jumps.
    fn steady(&self) -> Option<Duration> {
        None
    }

    /// Returns whether the clock follows a tokio runtime's time, which other threads do not see.
    fn is_virtual(&self) -> bool {
        false
    }

    /// Returns the current time, clamped to the range that every store can represent.
    fn reading(&self) -> Timestamp {
        self.now().clamp(Timestamp(0), Timestamp::LATEST)
    }
}

/// The system's wall clock.
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Timestamp {
        let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or(Duration::ZERO);
        Timestamp(0).plus(since)
    }

    fn steady(&self) -> Option<Duration> {
        static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
        Some(ORIGIN.elapsed())
    }
}

/// A clock that follows the tokio runtime's time, starting at 2026-01-01. Clones show the same time.
///
/// Give it to a [`MemoryStore`](super::MemoryStore) in a test with `#[tokio::test(start_paused = true)]`. Every wait is
/// then skipped, so a saga that sleeps for a day ends immediately, and each run of the test sees the same dates.
#[derive(Debug, Clone)]
pub struct VirtualClock {
    origin: tokio::time::Instant,
    /// The time that the clock shows at `origin`.
    epoch: Timestamp,
    skipped: Arc<AtomicU64>,
}

impl VirtualClock {
    /// Creates a clock whose origin is the runtime's current time.
    pub fn start() -> VirtualClock {
        VirtualClock::starting_at(Timestamp(1_767_225_600_000_000))
    }

    pub(crate) fn starting_at(epoch: Timestamp) -> VirtualClock {
        VirtualClock { origin: tokio::time::Instant::now(), epoch, skipped: Arc::default() }
    }

    /// Advances the clock over an idle period.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn skip(&self, time: Duration) {
        self.skipped.fetch_add(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX), Ordering::SeqCst);
    }
}

impl Clock for VirtualClock {
    fn now(&self) -> Timestamp {
        self.epoch.plus(self.origin.elapsed() + Duration::from_nanos(self.skipped.load(Ordering::SeqCst)))
    }

    fn is_virtual(&self) -> bool {
        true
    }
}

/// Returns whether the time of the current tokio runtime is paused: real time passes, but the runtime's does not.
#[doc(hidden)]
pub fn is_time_paused() -> bool {
    let (runtime, real) = (tokio::time::Instant::now(), Instant::now());
    // The real clock may be coarse, so read it until it ticks.
    (0..1_000).any(|_| Instant::now() > real) && tokio::time::Instant::now() == runtime
}

/// A clock for tests that moves only when it is set. Clones show the same time.
#[derive(Debug, Clone)]
pub struct ManualClock(Arc<AtomicI64>);

impl ManualClock {
    /// Creates a clock that shows `at`.
    pub fn at(at: Timestamp) -> ManualClock {
        ManualClock(Arc::new(AtomicI64::new(at.0)))
    }

    /// Sets the clock to `at`, which may be in the past.
    pub fn set(&self, at: Timestamp) {
        self.0.store(at.0, Ordering::SeqCst);
    }

    /// Advances the clock.
    pub fn advance(&self, by: Duration) {
        self.set(self.now().plus(by));
    }
}

impl Clock for ManualClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.0.load(Ordering::SeqCst))
    }
}
