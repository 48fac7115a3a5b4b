//! One call of `run_due`: does the periodic tasks of a worker in rounds, and finds out when nothing is left to do.
//!
//! The loops that execute runs are those of a permanent worker. The periodic tasks have no loops here, because a short
//! process would end before their first pause does, or in the middle of a notice.

mod cleanup;
mod next_due;

use super::notify::{self, Notifications};
use super::{Worker, absences, breakers, claim, continued, drained, incidents, open_reviews, recovery};
use crate::client::Client;
use crate::runtime::shared::Shared;
use saga_store::{Budget, DueReport, StoreError};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

/// The longest time between two rounds while runs are executing.
const ROUND: Duration = Duration::from_secs(1);

/// The time between two sweeps of one invocation.
const SWEEP_INTERVAL: Duration = Duration::from_secs(30);

/// How long an idle worker waits for the queue of a limit or a breaker to wake a run. The tasks that serve those queues
/// need several requests for that.
const QUEUE_WAIT: Duration = Duration::from_secs(1);

/// The last part of the budget, which is kept for the reads of the report.
const REPORT_TIME: Duration = Duration::from_millis(300);

pub(crate) struct Invocation {
    worker: Worker,
    client: Client,
    notifier: Option<Notifications>,
}

impl Invocation {
    pub(crate) fn new(worker: Worker, client: Client, notifier: Option<Notifications>) -> Invocation {
        Invocation { worker, client, notifier }
    }

    /// Works until nothing is due. Requests a stop if the budget has no room for further attempts.
    pub(crate) async fn work(&self, budget: Budget) {
        let stop_in_time = async {
            sleep_until(budget.last_start).await;
            self.worker.shared.stop(budget.last_result);
            // The current round goes on. If a slow notifier were cut short here, it could be cut short every time.
            sleep_until(budget.last_result).await;
        };
        tokio::select! {
            biased;
            () = stop_in_time => {}
            () = self.work_until_idle() => {}
        }
    }

    async fn work_until_idle(&self) {
        let shared = &self.worker.shared;
        self.begin().await;
        let mut next_sweep = Instant::now();
        while !shared.is_stopping() {
            if Instant::now() >= next_sweep {
                next_sweep = Instant::now() + SWEEP_INTERVAL;
                warn_if_failed("sweep", cleanup::sweep(shared).await);
            }
            // Only an executing run makes others due, such as its child, its parent or the next holder of its key. So
            // nothing is due if a claim finds nothing, and no run has executed since before that claim.
            let was_drained = drained(shared, Instant::now() + ROUND).await;
            let leases_before = shared.leases.total_added();
            let has_advanced_schedules = advance_schedules(shared).await;
            self.notify().await;
            if !was_drained || has_advanced_schedules {
                continue;
            }
            if shared.leases.total_added() == leases_before && matches!(next_due::has_queues(shared).await, Ok(true)) {
                sleep(QUEUE_WAIT).await;
            }
            claim::claim_once(&self.worker).await;
            if drained(shared, Instant::now() + ROUND).await && shared.leases.total_added() == leases_before {
                return;
            }
        }
    }

    /// Does the tasks that are needed only once.
    async fn begin(&self) {
        let (shared, client) = (&self.worker.shared, &self.client);
        warn_if_failed("record the invocation", absences::record_invocation(shared).await);
        warn_if_failed("look for a recovery", recovery::check_once(shared, client).await);
        warn_if_failed("move reviews to their owners", open_reviews::reassign_all(shared, client).await);
        for (old, version) in shared.registry.to_wake() {
            warn_if_failed("wake the runs of an earlier version", continued::wake_all(client, &old, version).await);
        }
        #[cfg(feature = "schedules")]
        warn_if_failed("resume the schedules", super::schedules::prepare(shared).await);
    }

    async fn notify(&self) {
        let shared = &self.worker.shared;
        incidents::store_failing_steps(shared).await;
        if let Some(notifier) = &self.notifier {
            warn_if_failed("send the notices", notify::notify_due(shared, &self.client, notifier).await);
        }
    }

    /// Stores and reports what the last attempts have left in memory. Call it after the worker has stopped.
    pub(crate) async fn finish(self, budget: Budget) -> Result<DueReport, StoreError> {
        let shared = self.worker.shared.clone();
        let last_tasks = async {
            warn_if_failed("look for lost commits", shared.losses.verify().await);
            warn_if_failed("store the circuit breakers", breakers::exchange_all(&shared).await);
            self.notify().await;
            warn_if_failed("remove the blobs of purged runs", cleanup::clean_blobs(&shared).await);
        };
        // An import that the budget interrupts leaves no time before `last_result`, in any invocation.
        if timeout_at(budget.end - REPORT_TIME, last_tasks).await.is_err() {
            warn!("the budget ended during a notice or a cleanup; a later invocation tries again");
        }
        let next_due_in = timeout_at(budget.end, next_due::next_due_in(&shared, self.notifier.is_some())).await;
        drop(self);
        // Each task of the worker has a clone, including those that were aborted but have not been dropped yet.
        let until = budget.end.min(Instant::now() + ROUND);
        while Arc::strong_count(&shared) > 1 && Instant::now() < until {
            sleep(Duration::from_millis(1)).await;
        }
        Ok(DueReport::new(next_due_in.unwrap_or(Ok(Some(Duration::ZERO)))?))
    }
}

/// Starts the runs of the due schedules, and returns whether any schedule was due.
#[cfg(feature = "schedules")]
async fn advance_schedules(shared: &Shared) -> bool {
    let result = super::schedules::start_due(shared, Duration::ZERO).await;
    let was_due = matches!(result, Ok(Some(_)));
    warn_if_failed("start the runs of schedules", result.map(drop));
    was_due
}

#[cfg(not(feature = "schedules"))]
fn advance_schedules(_shared: &Shared) -> std::future::Ready<bool> {
    std::future::ready(false)
}

/// A periodic task that fails must not keep runs from executing.
fn warn_if_failed(task: &str, result: Result<(), impl std::fmt::Display>) {
    if let Err(error) = result {
        warn!(%error, "could not {task}; a later invocation tries again");
    }
}
