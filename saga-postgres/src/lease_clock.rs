//! The clock that decides whether other workers' leases have expired. It tolerates jumps of the server's clock.
//!
//! For example, the server's clock jumps forward by an hour. Every lease would seem to have expired, although its
//! worker is alive. This clock leaves the jump out for a while, so that the workers can renew their leases first.
//!
//! The server's clock is read at most once a second, so most claims are a single statement.

use saga_model::run::Timestamp;
use saga_store::{Clock, Pace, SystemClock};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// How long a reading stays valid.
const VALID_FOR: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct LeaseClock {
    jumps: Pace,
    /// The latest result of [`LeaseClock::observe`], and when it was computed.
    last: Mutex<Option<(Timestamp, Instant)>>,
    /// Whether that result ignored a forward jump of the server's clock.
    is_ignoring_jump: AtomicBool,
}

impl LeaseClock {
    /// Returns the time, or `None` if the server's clock must be read first.
    pub(crate) fn cached(&self) -> Option<Timestamp> {
        let last = *self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let (time, read_at) = last?;
        if read_at.elapsed() < VALID_FOR { Some(time.plus(read_at.elapsed())) } else { None }
    }

    /// Returns the time, given a new reading of the server's clock.
    pub(crate) fn observe(&self, now: Timestamp, lease: Duration) -> Timestamp {
        let time = self.jumps.judged(now, SystemClock.steady(), lease);
        self.is_ignoring_jump.store(time < now, Ordering::Relaxed);
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some((time, Instant::now()));
        time
    }

    /// Returns whether the clock jumped forward so recently that workers may not have renewed their leases yet.
    pub(crate) fn has_jumped(&self) -> bool {
        self.is_ignoring_jump.load(Ordering::Relaxed)
    }

    /// Returns the time on a clock that a test has injected.
    pub(crate) fn injected(&self, clock: &dyn Clock, now: Timestamp, lease: Duration) -> Timestamp {
        self.jumps.judged(now, clock.steady(), lease)
    }
}
