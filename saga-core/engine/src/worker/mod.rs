//! A worker's background loops, and its cache of suspended runs.

mod absences;
pub(crate) mod alerts;
mod amounts;
mod breakers;
mod claim;
mod continued;
mod counters;
mod direct_claims;
mod figures;
pub(crate) mod incidents;
pub(crate) mod invocation;
mod limits;
pub(crate) mod notifier;
pub(crate) mod notify;
mod open_reviews;
mod open_runs;
mod owners;
mod parked;
mod recovery;
mod renew;
mod resume;
#[cfg(feature = "schedules")]
pub(super) mod schedules;
mod supervision;
mod sweep;

pub(super) use counters::register_metrics;
pub(super) use limits::release_shares;
#[cfg(feature = "simulate")]
pub(super) use renew::read_paused;

use self::notify::Notifications;
use self::parked::ParkedRuns;
use crate::client::Client;
use crate::driver::RunDriver;
use crate::runtime::shared::Shared;
use saga_store::StoreError;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;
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

    /// Spawns the loops that runs need in order to execute.
    pub(super) fn spawn_execution_loops(&self) -> Vec<JoinHandle<()>> {
        use supervision::spawn;
        let shared = &self.shared;
        let mut loops = vec![
            spawn(shared, claim::TASK, claim::claim_loop(self.clone())),
            spawn(shared, renew::TASK, renew::renew_loop(shared.clone())),
        ];
        if !shared.limits.is_empty() {
            loops.push(spawn(shared, "limits", limits::queues_loop(shared.clone())));
        }
        for breaker in shared.breakers.values() {
            loops.push(spawn(shared, "breakers", breakers::breaker_loop(shared.clone(), breaker.clone())));
        }
        if shared.profile.watches_real_time {
            shared.leases.polls.watch();
        }
        if shared.profile.polls_store && !shared.limits.is_empty() {
            loops.push(spawn(shared, "limits", limits::settings_loop(shared.clone())));
        }
        loops
    }

    /// Spawns all loops of a permanent worker. A task that is added here also needs a place in [`invocation`].
    pub(super) fn spawn_loops(&self, client: &Client, notifier: Option<Notifications>) -> Vec<JoinHandle<()>> {
        use supervision::spawn;
        let shared = &self.shared;
        let mut loops = self.spawn_execution_loops();
        if shared.profile.schedules_housekeeping {
            for limit in shared.limits.names() {
                loops.push(spawn(shared, "limits", limits::stored_gauge_loop(shared.clone(), limit)));
            }
            loops.push(spawn(shared, "recovery", recovery::recovery_loop(shared.clone(), client.clone())));
            loops.push(spawn(shared, "open_reviews", open_reviews::open_reviews_loop(shared.clone(), client.clone())));
            loops.push(spawn(shared, "open_runs", open_runs::open_runs_loop(shared.clone())));
            for saga in shared.registry.with_amounts() {
                loops.push(spawn(shared, "amounts", amounts::amounts_loop(shared.clone(), saga)));
            }
            if let Some(blobs) = shared.encoding.blobs() {
                loops.push(spawn(shared, "blobs", sweep::clean_loop(shared.clone(), blobs.clone())));
            }
            #[cfg(feature = "schedules")]
            loops.push(spawn(shared, "schedules", schedules::schedule_loop(shared.clone())));
            if shared.reports_failing_steps() {
                loops.push(spawn(shared, "notify", incidents::failing_steps_loop(shared.clone())));
            }
            // Only real workers look for runs whose saga is not registered. A simulation registers every saga.
            loops.push(spawn(shared, "sweep", sweep::sweep_loop(shared.clone())));
        }
        for (old, version) in shared.registry.to_wake() {
            loops.push(spawn(shared, "continued", continued::wake_continued(client.clone(), old, version)));
        }
        loops
            .extend(notifier.map(|notifier| {
                spawn(shared, "notify", notify::notify_loop(shared.clone(), client.clone(), notifier))
            }));
        loops
    }
}

/// Drives a run, and caches its driver if the run is suspended.
pub(super) async fn drive_run(worker: &Worker, driver: Box<RunDriver>, key: String) {
    let span = driver.span(&worker.shared, &key);
    drop(key);
    if let Some(driver) = driver.drive(&worker.shared).instrument(span).await {
        worker.parked.keep(driver);
    }
}

/// Limits a lease request to the length of a lease. A later response would be worthless, and may never come.
async fn with_lease_timeout<T>(
    shared: &Shared,
    request: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let lease = shared.settings.lease;
    let timed_out = |_| Err(StoreError::Unavailable(format!("no response within the lease duration, {lease:?}")));
    tokio::time::timeout(lease, request).await.unwrap_or_else(timed_out)
}

/// Waits until the worker holds no leases. Returns `false` if `until` passes first.
pub(super) async fn drained(shared: &Shared, until: Instant) -> bool {
    while !shared.leases.is_drained() {
        if Instant::now() >= until {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    true
}
