//! The report for liveness and readiness probes.

use crate::runtime::shared::Shared;
use serde::Serialize;
use std::fmt;
use std::time::{Duration, Instant};

/// A store counts as unavailable if a renewal takes this long, or half a lease if that is shorter.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);

/// The time that a task may lose to a busy machine before it counts as stalled.
const STALL_MARGIN: Duration = Duration::from_secs(30);

/// The health of an engine, from [`Engine::health`](super::Engine::health).
///
/// It displays as `ok`, or as its problems. It serializes as `{"live": true, "ready": true, "problems": []}`. Problems
/// can name your sagas and quote errors of the database, so do not serve them to the public.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct EngineHealth {
    live: bool,
    ready: bool,
    problems: Vec<HealthProblem>,
}

/// A problem in an [`EngineHealth`] report. It serializes as an object with a `kind`, such as `store_unavailable`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum HealthProblem {
    /// A background task panicked, or its runtime was shut down. The engine is neither live nor ready.
    #[non_exhaustive]
    TaskDied {
        /// The name of the task, such as `claim` or `renew`.
        task: &'static str,
    },
    /// A background task has made no progress for much longer than its timeouts allow, usually because steps block the
    /// runtime's threads. That takes two leases plus about 30 seconds. The engine is neither live nor ready.
    #[non_exhaustive]
    TaskStalled {
        /// The name of the task: `claim` or `renew`.
        task: &'static str,
    },
    /// The store is unreachable, rejects writes, or has not answered a lease renewal for 5 seconds (or half a lease, if
    /// that is shorter). The engine stays live, but is not ready until the store recovers.
    #[non_exhaustive]
    StoreUnavailable {
        /// The message of the last error.
        error: String,
    },
    /// [`Engine::stop`](super::Engine::stop) was called. The engine stays live, but is not ready.
    Stopped,
    /// No live worker has registered the saga version of some open runs. The engine stays live and ready, because every
    /// instance reports this problem, and only a deployment fixes it. Alert on the metric `saga_runs_without_worker`
    /// instead.
    #[non_exhaustive]
    RunsWithoutWorker {
        /// The name of the saga.
        saga: String,
        /// The version that the runs need.
        version: u32,
        /// The number of open runs at the last count.
        runs: u64,
    },
}

impl EngineHealth {
    pub(super) fn of(shared: &Shared) -> EngineHealth {
        let observed = shared.vitals.snapshot();
        let settings = &shared.settings;
        let mut problems = Vec::new();
        if shared.is_stopping() {
            problems.push(HealthProblem::Stopped);
        } else {
            problems.extend(observed.dead_tasks.iter().map(|&task| HealthProblem::TaskDied { task }));
            // Both tasks time out their requests, so one round takes less than this even if the store hangs.
            let longest_round = (settings.lease + settings.poll) * 2 + STALL_MARGIN;
            if !shared.paused_time.is_idle() {
                let stalled = observed.stalled_tasks(Instant::now(), longest_round);
                problems.extend(stalled.map(|task| HealthProblem::TaskStalled { task }));
            }
            let timeout = STORE_TIMEOUT.min(settings.lease / 2);
            let hangs = observed.waiting_since.is_some_and(|since| since.elapsed() >= timeout);
            if let Some(error) = observed.store_errors.into_values().next() {
                problems.push(HealthProblem::StoreUnavailable { error });
            } else if hangs {
                problems.push(HealthProblem::StoreUnavailable { error: format!("no response within {timeout:?}") });
            }
            let without_worker = observed.without_worker.into_iter();
            problems.extend(without_worker.map(|((saga, version), runs)| HealthProblem::RunsWithoutWorker {
                saga,
                version,
                runs,
            }));
        }
        let needs_restart = |problem: &HealthProblem| {
            matches!(problem, HealthProblem::TaskDied { .. } | HealthProblem::TaskStalled { .. })
        };
        EngineHealth {
            live: !problems.iter().any(needs_restart),
            ready: problems.iter().all(|problem| matches!(problem, HealthProblem::RunsWithoutWorker { .. })),
            problems,
        }
    }

    /// Returns `false` if the process needs a restart. An outage of the store or a graceful stop never causes that.
    pub fn is_live(&self) -> bool {
        self.live
    }

    /// Returns whether the engine can start and execute runs: it is live, it is not stopped, and it can write to the
    /// store.
    pub fn is_ready(&self) -> bool {
        self.ready
    }

    /// Returns all problems, the most serious first. An engine that is ready can have problems too.
    pub fn problems(&self) -> &[HealthProblem] {
        &self.problems
    }
}

impl fmt::Display for EngineHealth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match (self.live, self.ready) {
            (false, _) => "not live",
            (true, false) => "not ready",
            (true, true) => "ok",
        })?;
        self.problems.iter().try_for_each(|problem| write!(f, "; {problem}"))
    }
}

impl fmt::Display for HealthProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HealthProblem::TaskDied { task } => write!(f, "the background task `{task}` has died"),
            HealthProblem::TaskStalled { task } => write!(f, "the background task `{task}` has stalled"),
            HealthProblem::StoreUnavailable { error } => write!(f, "the store is not available: {error}"),
            HealthProblem::Stopped => f.write_str("the engine is stopping or has stopped"),
            HealthProblem::RunsWithoutWorker { saga, version, runs } => {
                write!(f, "no worker has `{saga}` v{version} (open runs: {runs})")
            }
        }
    }
}
