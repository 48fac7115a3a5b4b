//! When somebody who waits for a run looks into the store again: at once after a hint, and otherwise after a pause that grows.

use saga_store::{Heard, Listener, Store};
use std::time::Duration;

/// The first pause. Each further one is twice as long.
pub(crate) const FIRST_INTERVAL: Duration = Duration::from_millis(10);

/// The longest pause with a store that gives no hints.
pub(crate) const LONGEST_WITHOUT_UPDATES: Duration = Duration::from_millis(250);

/// The longest pause with a store that does: a hint can be lost.
const LONGEST_WITH_UPDATES: Duration = Duration::from_secs(4);

/// The hints of a store, if it gives any.
#[derive(Debug)]
pub(crate) struct StorePoller {
    listener: Option<Listener>,
    pause: Duration,
}

impl StorePoller {
    /// Call it before the first look, so that nothing happens unheard in between.
    pub(crate) fn new(store: &dyn Store) -> StorePoller {
        StorePoller { listener: store.news().map(|news| news.listen()), pause: FIRST_INTERVAL }
    }

    pub(crate) fn longest_pause(&self) -> Duration {
        if self.listener.is_some() { LONGEST_WITH_UPDATES } else { LONGEST_WITHOUT_UPDATES }
    }

    pub(crate) async fn next_update(&mut self) -> Heard {
        match &mut self.listener {
            Some(listener) => listener.next().await,
            None => std::future::pending().await,
        }
    }

    /// Waits until it is time for the next look.
    pub(crate) async fn wait(&mut self, matters: impl Fn(&Heard) -> bool) {
        let pause = self.pause;
        self.pause = (pause * 2).min(self.longest_pause());
        // The end of the pause is as good as a hint.
        let _ = tokio::time::timeout(pause, async { while !matters(&self.next_update().await) {} }).await;
    }
}
