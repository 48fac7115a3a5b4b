//! How far a worker has scanned the store for runs that need an exclusive key. `driver/alone/scan.rs` does the scans.

use saga_model::run::{RunId, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Keyed by the name in `alone(..)`. A scan holds the lock, so all runs that queue for the lock share the next scan.
pub(crate) type KeyScans = Mutex<BTreeMap<&'static str, KeyScan>>;

#[derive(Debug, Default)]
pub(crate) struct KeyScan {
    /// When the last complete scan began, by the store's clock.
    pub(crate) began: Option<Timestamp>,
    /// The next scan lists the runs that were created at this time or later.
    pub(crate) from: Option<Timestamp>,
    /// The runs created since `from` that are already queued, with their creation times.
    pub(crate) seen: BTreeSet<(Timestamp, RunId)>,
    /// When the last check began that found every open run among the holders or in the queue of its key.
    pub(crate) all_registered: Option<Instant>,
    pub(crate) costs: ListingCosts,
}

/// The durations of the two ways to find new open runs. Which is faster depends on the store and on the workload.
#[derive(Debug, Default)]
pub(crate) struct ListingCosts {
    /// Asks for open runs. The store may have to look at all of them.
    open: Duration,
    /// Asks for recent runs in any state.
    recent: Duration,
}

/// The slower listing is tried again so seldom that it takes about this fraction of the time.
const RETRY_ONE_IN: u32 = 50;

impl ListingCosts {
    pub(crate) fn prefers_open(&self) -> bool {
        self.open < self.recent
    }

    pub(crate) fn record(&mut self, listed_open: bool, took: Duration) {
        let ListingCosts { open, recent } = self;
        let (used, other) = if listed_open { (open, recent) } else { (recent, open) };
        (*used, *other) = (took, other.saturating_sub(took / RETRY_ONE_IN));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slower_listing_takes_a_small_share_of_the_time() {
        for (open, recent) in [(1, 40), (40, 1)] {
            let (mut costs, mut total) = (ListingCosts::default(), 0);
            for _ in 0..10_000 {
                let listed_open = costs.prefers_open();
                let took = if listed_open { open } else { recent };
                costs.record(listed_open, Duration::from_millis(took));
                total += took;
            }
            assert!((10_100..10_500).contains(&total), "{total}");
        }
    }
}
