//! One call of `run_due`: does the periodic tasks of a worker in rounds, and finds out when nothing is left to do.
//!
//! The loops that execute runs are those of a permanent worker. Housekeeping and notices have no loops here, because a
//! short process would end before their first pause does, or in the middle of a notice.

mod next_due;

use super::housekeeping::{self, Context, Lifetime, Stage, warn_if_failed};
use super::notify::{self, Notifications};
use super::{Worker, absences, breakers, claim, drained};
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
    jobs: Context,
    notifier: Option<Notifications>,
}

impl Invocation {
    pub(crate) fn new(worker: Worker, client: Client, notifier: Option<Notifications>) -> Invocation {
        let jobs = Context { shared: worker.shared.clone(), client };
        Invocation { worker, jobs, notifier }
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
        warn_if_failed("record the invocation", absences::record_invocation(shared).await);
        self.run_jobs(Stage::Start).await;
        let mut next_sweep = Instant::now();
        while !shared.is_stopping() {
            if Instant::now() >= next_sweep {
                next_sweep = Instant::now() + SWEEP_INTERVAL;
                self.run_jobs(Stage::Sweep).await;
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
            let has_taken_no_run = || shared.leases.total_added() == leases_before;
            if has_taken_no_run() && matches!(next_due::has_queues(shared).await, Ok(true)) {
                sleep(QUEUE_WAIT).await;
            }
            claim::claim_once(&self.worker).await;
            if drained(shared, Instant::now() + ROUND).await && has_taken_no_run() {
                return;
            }
        }
    }

    async fn run_jobs(&self, stage: Stage) {
        housekeeping::run_passes(&self.jobs, Lifetime::Invocation, stage).await;
    }

    async fn notify(&self) {
        let shared = &self.worker.shared;
        self.run_jobs(Stage::BeforeNotices).await;
        if let Some(notifier) = &self.notifier {
            warn_if_failed("send the notices", notify::notify_due(shared, &self.jobs.client, notifier).await);
        }
    }

    /// Stores and reports what the last attempts have left in memory. Call it after the worker has stopped.
    pub(crate) async fn finish(self, budget: Budget) -> Result<DueReport, StoreError> {
        let shared = self.worker.shared.clone();
        let last_tasks = async {
            self.run_jobs(Stage::AfterStop).await;
            warn_if_failed("store the circuit breakers", breakers::exchange_all(&shared).await);
            self.notify().await;
            self.run_jobs(Stage::End).await;
        };
        // These tasks may run past `last_result`. Otherwise a step that always uses up the budget, such as a long
        // import, would leave no time for them in any invocation.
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
        match next_due_in {
            Ok(next_due_in) => Ok(DueReport::new(next_due_in?)),
            // The budget ended before the next due time was known, so ask for another invocation at once.
            Err(_) => Ok(DueReport::new(Some(Duration::ZERO))),
        }
    }
}

/// Starts the runs of the due schedules, and returns whether any schedule was due.
#[cfg(feature = "schedules")]
async fn advance_schedules(shared: &Shared) -> bool {
    let result = housekeeping::schedules::start_due(shared, Duration::ZERO).await;
    let was_due = matches!(result, Ok(Some(_)));
    warn_if_failed("start the runs of schedules", result.map(drop));
    was_due
}

#[cfg(not(feature = "schedules"))]
fn advance_schedules(_shared: &Shared) -> std::future::Ready<bool> {
    std::future::ready(false)
}
