//! The observations of a worker's background tasks, from which `Engine::health` builds its report.

use crate::sync::Mutex;
use saga_store::StoreError;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

#[derive(Debug, Default)]
pub(crate) struct Vitals(Mutex<Observations>);

#[derive(Debug, Clone, Default)]
pub(crate) struct Observations {
    /// The tasks that panicked or were cancelled.
    pub(crate) dead_tasks: Vec<&'static str>,
    /// When each essential task last made progress. It is real time, so that skipping tokio's time is not a stall.
    pub(crate) heartbeats: BTreeMap<&'static str, Instant>,
    /// The error of each kind of request whose last attempt failed.
    pub(crate) store_errors: BTreeMap<Request, String>,
    /// When the renewal task sent the request that it is waiting for.
    pub(crate) waiting_since: Option<tokio::time::Instant>,
    /// The number of open runs that no live worker can execute, by saga and version.
    pub(crate) without_worker: BTreeMap<(String, u32), u64>,
}

/// A write that a worker repeats all the time, and that therefore shows when the store fails and recovers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Request {
    Renew,
    Claim,
}

impl Vitals {
    pub(crate) fn snapshot(&self) -> Observations {
        self.0.lock().clone()
    }

    pub(crate) fn beat(&self, task: &'static str) {
        self.0.lock().heartbeats.insert(task, Instant::now());
    }

    /// Restarts all heartbeats, after the tasks were idle on purpose.
    pub(crate) fn reset_heartbeats(&self) {
        self.0.lock().heartbeats.values_mut().for_each(|at| *at = Instant::now());
    }

    pub(crate) fn task_died(&self, task: &'static str) {
        self.0.lock().dead_tasks.push(task);
    }

    /// Records the result of a request, and counts a failure.
    pub(crate) fn observe<T>(&self, request: Request, result: &Result<T, StoreError>) {
        let Err(error) = result else { return self.forget_error(request) };
        crate::telemetry::metrics::count_store_error(match request {
            Request::Renew => "renew",
            Request::Claim => "claim",
        });
        self.0.lock().store_errors.insert(request, error.clone().into_message());
    }

    pub(crate) fn forget_error(&self, request: Request) {
        self.0.lock().store_errors.remove(&request);
    }

    /// Awaits a request of the renewal task, so that a store that hangs is noticed before the request times out.
    pub(crate) async fn timed<T>(&self, request: impl Future<Output = T>) -> T {
        self.0.lock().waiting_since = Some(tokio::time::Instant::now());
        let response = request.await;
        self.0.lock().waiting_since = None;
        response
    }

    pub(crate) fn set_without_worker(&self, runs: BTreeMap<(String, u32), u64>) {
        self.0.lock().without_worker = runs;
    }
}

impl Observations {
    /// Returns the tasks that are not dead, but have made no progress for longer than `limit`.
    pub(crate) fn stalled_tasks(&self, now: Instant, limit: Duration) -> impl Iterator<Item = &'static str> {
        let stalled = self.heartbeats.iter().filter(move |(_, at)| now.saturating_duration_since(**at) > limit);
        stalled.map(|(task, _)| *task).filter(|task| !self.dead_tasks.contains(task))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_without_a_recent_heartbeat_is_stalled() {
        let vitals = Vitals::default();
        let limit = Duration::from_secs(60);
        vitals.beat("claim");
        vitals.beat("renew");
        vitals.task_died("renew");
        let stalled = |after| vitals.snapshot().stalled_tasks(Instant::now() + after, limit).collect::<Vec<_>>();
        assert!(stalled(limit / 2).is_empty());
        assert_eq!(stalled(limit * 2), ["claim"]);
    }
}
