//! A worker's background loops, and its cache of suspended runs.

mod absences;
pub(crate) mod alerts;
mod breakers;
mod claim;
mod counters;
mod direct_claims;
pub(crate) mod housekeeping;
pub(crate) mod incidents;
pub(crate) mod invocation;
mod limits;
pub(crate) mod notifier;
pub(crate) mod notify;
mod owners;
mod parked;
mod queues;
mod renew;
mod resume;
mod supervision;

pub(super) use counters::register_metrics;
pub(super) use limits::release_shares;
#[cfg(feature = "simulate")]
pub(super) use renew::read_paused;

use self::housekeeping::Lifetime;
use self::notify::Notifications;
use self::parked::ParkedRuns;
use crate::client::Client;
use crate::driver::RunDriver;
use crate::runtime::shared::Shared;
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

    /// Spawns all loops of a permanent worker.
    pub(super) fn spawn_permanent_loops(
        &self,
        client: &Client,
        notifier: Option<Notifications>,
    ) -> Vec<JoinHandle<()>> {
        let mut loops = self.spawn_loops(client, Lifetime::Permanent);
        if let Some(notifier) = notifier {
            let notify_loop = notify::notify_loop(self.shared.clone(), client.clone(), notifier);
            loops.push(supervision::spawn(&self.shared, "notify", notify_loop));
        }
        loops
    }

    /// Spawns the loops that runs need in order to execute, and those of [`housekeeping`].
    pub(super) fn spawn_loops(&self, client: &Client, lifetime: Lifetime) -> Vec<JoinHandle<()>> {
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
        loops.extend(housekeeping::spawn(&self.job_context(client), lifetime));
        loops
    }

    pub(super) fn job_context(&self, client: &Client) -> housekeeping::Context {
        housekeeping::Context { shared: self.shared.clone(), client: client.clone() }
    }
}

/// Drives a run, and caches its driver if the run is suspended.
pub(super) async fn drive_run(worker: &Worker, driver: Box<RunDriver>, start_key: String) {
    let span = driver.span(&worker.shared, &start_key);
    drop(start_key);
    if let Some(driver) = driver.drive(&worker.shared).instrument(span).await {
        worker.parked.keep(driver);
    }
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
