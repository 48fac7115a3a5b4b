//! A worker's background loops, and its cache of suspended runs.

pub(crate) mod alerts;
mod amounts;
mod claim;
mod continued;
mod counters;
mod limits;
pub(crate) mod notify;
mod open_reviews;
mod parked;
mod renew;
#[cfg(feature = "schedules")]
pub(super) mod schedules;
mod sweep;

pub(super) use amounts::amounts_loop;
pub(super) use claim::claim_loop;
pub(super) use continued::wake_continued;
pub(super) use counters::register_metrics;
pub(super) use limits::{limit_loop, release_shares};
pub(super) use open_reviews::open_reviews_loop;
#[cfg(feature = "simulate")]
pub(super) use renew::read_paused;
pub(super) use renew::renew_loop;
pub(super) use sweep::{clean_loop, sweep_loop};

use self::parked::ParkedRuns;
use crate::driver::{Exit, RunDriver};
use crate::runtime::shared::Shared;
use saga_store::{StoreError, StoreFuture};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tracing::Instrument;

/// The state that the tasks of one worker share.
#[derive(Clone)]
pub(super) struct Worker {
    pub(super) shared: Arc<Shared>,
    parked: Arc<ParkedRuns>,
}

impl Worker {
    pub(super) fn new(shared: Arc<Shared>) -> Worker {
        let parked = Arc::new(ParkedRuns::with_capacity(shared.settings.keep_in_memory));
        Worker { shared, parked }
    }
}

/// Drives a run, and caches its driver if the run is suspended.
pub(super) async fn drive_run(worker: &Worker, driver: Box<RunDriver>, key: String) {
    let span = driver.span(&key);
    drop(key);
    if let Exit::Parked(driver) = driver.drive(&worker.shared).instrument(span).await {
        worker.parked.keep(driver);
    }
}

/// Limits a lease request to the length of a lease. A later response would be worthless, and may never come.
async fn with_lease_timeout<T>(shared: &Shared, request: StoreFuture<'_, T>) -> Result<T, StoreError> {
    let lease = shared.settings.lease;
    let timed_out =
        |_| Err(StoreError::Unavailable(format!("it did not answer within the length of a lease, {lease:?}")));
    tokio::time::timeout(lease, request).await.unwrap_or_else(timed_out)
}

/// Waits until the worker holds no leases. Returns `false` if `until` passes first.
pub(super) async fn drained(shared: &Shared, until: Instant) -> bool {
    while shared.leases.count() > 0 {
        if Instant::now() >= until {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    true
}
