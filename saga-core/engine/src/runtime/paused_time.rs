//! Support for a tokio runtime with paused time, as in tests, where every sleep returns immediately.
//!
//! If the store's clock follows the runtime's clock, the worker polls only at long intervals and when one of its runs
//! is due. Once a memory store has been quiet for a while, the worker becomes *idle*: its tasks set no timers until the
//! store has work, so a wait costs the same however long it is.
//!
//! If the store's clock does not follow, the worker lets real time pass between polls, to avoid a busy loop.

use crate::sync::Mutex;
use saga_model::run::Timestamp;
use saga_store::Store;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, watch};

/// The interval of polls and idle renewals in paused time, unless the settings make it longer.
const IDLE_INTERVAL: Duration = Duration::from_secs(10);

/// The number of due times that are kept in real time, in case time turns out to be paused.
const MAX_EARLY_DUE: usize = 256;

/// Whether time is paused, and the times at which this worker's suspended runs are due.
#[derive(Debug, Default)]
pub(crate) struct PausedTime {
    is_paused: AtomicBool,
    due: Mutex<BTreeSet<Timestamp>>,
    is_idle: watch::Sender<bool>,
    new_due: Notify,
}

impl PausedTime {
    pub(crate) fn is_paused(&self) -> bool {
        self.is_paused.load(Ordering::Relaxed)
    }

    pub(crate) fn is_idle(&self) -> bool {
        *self.is_idle.borrow()
    }

    /// Keeps the worker idle until `work` completes.
    pub(crate) async fn idle_until(&self, work: impl Future<Output = ()>) {
        self.is_idle.send_replace(true);
        work.await;
        self.is_idle.send_replace(false);
    }

    /// Sleeps between two polls of a background task: for `interval`, and then for as long as the worker is idle.
    pub(crate) async fn sleep(&self, interval: Duration) {
        tokio::time::sleep(interval).await;
        if self.is_paused() {
            // Cannot fail, because `self` holds the sender.
            let _ = self.is_idle.subscribe().wait_for(|is_idle| !is_idle).await;
        }
    }

    pub(crate) fn note_due(&self, until: Timestamp) {
        let mut due = self.due.lock();
        due.insert(until);
        if self.is_paused() {
            self.new_due.notify_one();
        } else if due.len() > MAX_EARLY_DUE {
            due.pop_last();
        }
    }

    /// Completes when a run is suspended in paused time, so that the poll interval must be adjusted again.
    pub(crate) async fn due_changed(&self) {
        self.new_due.notified().await;
    }

    /// Adapts a poll interval to paused time: a long interval, cut short when the next run is due.
    pub(crate) fn adjust(&self, interval: Duration, now: Timestamp) -> Duration {
        let mut due = self.due.lock();
        // Forget the due times that have been reached.
        *due = due.split_off(&now.plus(Duration::from_micros(1)));
        if !self.is_paused() {
            return interval;
        }
        let longest = IDLE_INTERVAL.max(interval);
        due.first().map_or(longest, |next| next.since(now).min(longest))
    }
}

/// Compares the real clock, the runtime's clock and the store's clock to detect paused time.
pub(crate) struct ClockMonitor {
    real: Instant,
    runtime: tokio::time::Instant,
    store: Option<Timestamp>,
    has_warned: bool,
}

impl ClockMonitor {
    pub(crate) fn new() -> ClockMonitor {
        ClockMonitor { real: Instant::now(), runtime: tokio::time::Instant::now(), store: None, has_warned: false }
    }

    /// Sleeps in real time if the runtime's clock has skipped ahead and the store's clock has not.
    pub(crate) async fn catch_up(&mut self, store: &dyn Store, paused_time: &PausedTime, poll: Duration) {
        let skipped = self.runtime.elapsed().saturating_sub(self.real.elapsed());
        if skipped < Duration::from_secs(1) {
            return;
        }
        let Ok(now) = store.now().await else { return };
        self.real = Instant::now();
        self.runtime = tokio::time::Instant::now();
        let Some(before) = self.store.replace(now) else { return };
        let follows = now.since(before) >= skipped / 2;
        paused_time.is_paused.store(follows, Ordering::Relaxed);
        if follows {
            return;
        }
        if !self.has_warned {
            self.has_warned = true;
            warn!(
                "the time of this tokio runtime is paused, but the store's clock is not, so waits still take real \
                 time: give a memory store a `VirtualClock`"
            );
        }
        // The runtime does not skip time while a blocking task runs.
        let _ = tokio::task::spawn_blocking(move || std::thread::sleep(poll)).await;
        self.real = Instant::now();
        self.runtime = tokio::time::Instant::now();
    }
}
