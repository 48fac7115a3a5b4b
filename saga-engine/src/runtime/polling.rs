//! Paces the polls of a task that waits for a run: immediately after an update, and otherwise with exponential backoff.

use saga_store::{Heard, Listener, Store, is_time_paused};
use std::time::Duration;
use tokio::time::Instant;

/// The first interval. Each further one is twice as long.
pub(crate) const FIRST_INTERVAL: Duration = Duration::from_millis(10);

/// The maximum interval for a store that publishes no updates.
pub(crate) const MAX_INTERVAL_WITHOUT_UPDATES: Duration = Duration::from_millis(250);

/// The maximum interval for a store that publishes updates, which can be lost.
const MAX_INTERVAL_WITH_UPDATES: Duration = Duration::from_secs(4);

#[derive(Debug)]
pub(crate) struct StorePoller {
    listener: Option<Listener>,
    interval: Duration,
    created: Instant,
}

impl StorePoller {
    /// Subscribes to the store's updates. Call it before the first poll, so that none is missed.
    pub(crate) fn new(store: &dyn Store) -> StorePoller {
        StorePoller {
            listener: store.news().map(|news| news.listen()),
            interval: FIRST_INTERVAL,
            created: Instant::now(),
        }
    }

    pub(crate) fn max_interval(&self) -> Duration {
        match self.listener {
            // In paused time, sleeps are free but polls are not. The interval therefore grows with the wait.
            Some(_) if is_time_paused() => MAX_INTERVAL_WITH_UPDATES.max(self.created.elapsed() / 4),
            Some(_) => MAX_INTERVAL_WITH_UPDATES,
            None => MAX_INTERVAL_WITHOUT_UPDATES,
        }
    }

    pub(crate) async fn next_update(&mut self) -> Heard {
        match &mut self.listener {
            Some(listener) => listener.next().await,
            None => std::future::pending().await,
        }
    }

    /// Waits until the next poll is due, or a relevant update arrives.
    pub(crate) async fn wait(&mut self, is_relevant: impl Fn(&Heard) -> bool) {
        let interval = self.interval;
        self.interval = (interval * 2).min(self.max_interval());
        // A timeout and an update both mean that it is time to poll.
        let _ = tokio::time::timeout(interval, async { while !is_relevant(&self.next_update().await) {} }).await;
    }
}
