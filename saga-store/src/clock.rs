//! Where a store that has no clock of its own takes the time from. Decides nothing about what is due.

use saga_model::run::Timestamp;
use std::fmt;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant, SystemTime};

/// A source of time for stores inside this process. A store with a server behind it uses the server's clock instead.
pub trait Clock: fmt::Debug + Send + Sync + 'static {
    /// The time.
    fn now(&self) -> Timestamp;

    /// How much time has passed since any beginning, whatever happens to the clock; `None` if the clock never jumps. Leases are judged by it, see
    /// [`Pace`](super::Pace).
    fn steady(&self) -> Option<Duration> {
        None
    }

    /// Whether it follows the time of a tokio runtime, which other threads do not see.
    fn is_virtual(&self) -> bool {
        false
    }

    /// The time as a store uses it: within the instants that every store can keep.
    fn reading(&self) -> Timestamp {
        self.now().clamp(Timestamp(0), Timestamp::LATEST)
    }
}

/// The clock of the machine.
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Timestamp {
        let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or(Duration::ZERO);
        Timestamp(0).plus(since)
    }

    fn steady(&self) -> Option<Duration> {
        static BEGINNING: LazyLock<Instant> = LazyLock::new(Instant::now);
        Some(BEGINNING.elapsed())
    }
}

/// The time of the tokio runtime, for tests with paused time (`#[tokio::test(start_paused = true)]`): there it skips every wait, and a saga that sleeps
/// for a day ends at once. Give it to a [`MemoryStore`](super::MemoryStore). It begins on 2026-01-01. Clones show the same time.
#[derive(Debug, Clone)]
pub struct VirtualClock {
    began: tokio::time::Instant,
    skipped: Arc<AtomicU64>,
}

impl VirtualClock {
    /// A clock that begins now.
    pub fn start() -> VirtualClock {
        VirtualClock { began: tokio::time::Instant::now(), skipped: Arc::default() }
    }

    /// Skips a time in which nothing happens.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn skip(&self, time: Duration) {
        self.skipped.fetch_add(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX), Ordering::SeqCst);
    }
}

impl Clock for VirtualClock {
    fn now(&self) -> Timestamp {
        const BEGAN: Timestamp = Timestamp(1_767_225_600_000_000);
        BEGAN.plus(self.began.elapsed() + Duration::from_nanos(self.skipped.load(Ordering::SeqCst)))
    }

    fn is_virtual(&self) -> bool {
        true
    }
}

/// A clock that stands still until it is moved, for tests. Clones show the same time.
#[derive(Debug, Clone)]
pub struct ManualClock(Arc<AtomicI64>);

impl ManualClock {
    /// A clock that shows `at`.
    pub fn at(at: Timestamp) -> ManualClock {
        ManualClock(Arc::new(AtomicI64::new(at.0)))
    }

    /// Moves it to `at`, forwards or back.
    pub fn set(&self, at: Timestamp) {
        self.0.store(at.0, Ordering::SeqCst);
    }

    /// Moves it forwards.
    pub fn advance(&self, by: Duration) {
        self.set(self.now().plus(by));
    }
}

impl Clock for ManualClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.0.load(Ordering::SeqCst))
    }
}
