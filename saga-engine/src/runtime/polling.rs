//! Paces the polls of a task that waits for a run: immediately after an update, and otherwise with exponential backoff.

use saga_store::{Heard, Listener, Store};
use std::time::Duration;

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
}

impl StorePoller {
    /// Subscribes to the store's updates. Call it before the first poll, so that none is missed.
    pub(crate) fn new(store: &dyn Store) -> StorePoller {
        StorePoller { listener: store.news().map(|news| news.listen()), interval: FIRST_INTERVAL }
    }

    pub(crate) fn max_interval(&self) -> Duration {
        if self.listener.is_some() { MAX_INTERVAL_WITH_UPDATES } else { MAX_INTERVAL_WITHOUT_UPDATES }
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
