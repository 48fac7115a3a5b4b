//! A runtime whose time is paused, as in tests: it skips each wait.
//!
//! Decides how often a worker looks for what is due then. Where the store's clock follows, seldom, and exactly when a run of its own is due. Where it does
//! not, real time has to pass, or the worker would look without a pause.

use saga_model::run::Timestamp;
use saga_store::Store;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// How often a worker looks, and renews when it holds nothing, in time that is skipped. Its settings may make it rarer.
const SELDOM: Duration = Duration::from_secs(10);

/// Whether time is skipped here, and when runs that rest are due.
#[derive(Debug, Default)]
pub(crate) struct PausedTime {
    is_on: AtomicBool,
    due: Mutex<BTreeSet<Timestamp>>,
}

impl PausedTime {
    /// A run of this worker rests until then.
    pub(crate) fn note_due(&self, until: Timestamp) {
        if self.is_on.load(Ordering::Relaxed) {
            self.due.lock().unwrap_or_else(PoisonError::into_inner).insert(until);
        }
    }

    /// How long to wait in place of `pause`: until the next run is due, and otherwise no less than `pause`.
    pub(crate) fn adjust(&self, pause: Duration, now: Timestamp) -> Duration {
        if !self.is_on.load(Ordering::Relaxed) {
            return pause;
        }
        let mut due = self.due.lock().unwrap_or_else(PoisonError::into_inner);
        *due = due.split_off(&now.plus(Duration::from_micros(1)));
        let longest = SELDOM.max(pause);
        due.first().map_or(longest, |next| next.since(now).min(longest))
    }
}

/// What the clocks showed a while ago.
pub(crate) struct ClockMonitor {
    real: Instant,
    runtime: tokio::time::Instant,
    store: Option<Timestamp>,
    told: bool,
}

impl ClockMonitor {
    pub(crate) fn new() -> ClockMonitor {
        ClockMonitor { real: Instant::now(), runtime: tokio::time::Instant::now(), store: None, told: false }
    }

    /// Lets real time pass, if the runtime skipped time that did not pass for the store.
    pub(crate) async fn catch_up(&mut self, store: &dyn Store, paused_time: &PausedTime, poll: Duration) {
        let skipped = self.runtime.elapsed().saturating_sub(self.real.elapsed());
        if skipped < Duration::from_secs(1) {
            return;
        }
        let Ok(now) = store.now().await else { return };
        (self.real, self.runtime) = (Instant::now(), tokio::time::Instant::now());
        let Some(before) = self.store.replace(now) else { return };
        let follows = now.since(before) >= skipped / 2;
        paused_time.is_on.store(follows, Ordering::Relaxed);
        if follows {
            return;
        }
        if !std::mem::replace(&mut self.told, true) {
            tracing::warn!(
                "the time of this tokio runtime is paused, and the store's clock is not, so that waits end no sooner: give a memory store a `VirtualClock`"
            );
        }
        // While a blocking task is under way, the runtime skips no time.
        let _ = tokio::task::spawn_blocking(move || std::thread::sleep(poll)).await;
        (self.real, self.runtime) = (Instant::now(), tokio::time::Instant::now());
    }
}
