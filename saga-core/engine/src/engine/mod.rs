//! The [`Engine`]: a worker and a client in one process.

pub(crate) mod adoption;
pub(crate) mod build_error;
pub(crate) mod builder;
pub(crate) mod health;
pub(crate) mod local_start;
mod once_keys;

use self::health::EngineHealth;
use crate::client::Client;
use crate::sync::Mutex;
use crate::worker::{Worker, drained};
use saga_model::contract::duration::LONGEST;
use saga_store::WorkerId;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};

/// How long a stopping worker waits for the store after its grace period.
const HANDOVER_TIME: Duration = Duration::from_secs(5);

/// The time that it gets to deregister, even if the handover has used up [`HANDOVER_TIME`].
const MIN_LEAVE_TIME: Duration = Duration::from_secs(2);

/// A running engine: a worker that runs sagas, and a [`Client`] in the same process.
///
/// Call [`Engine::stop`] before dropping it. Otherwise, other workers can take over its runs only when the leases
/// expire or, on SQLite, when the process ends.
///
/// # Blocking code
///
/// Run blocking code in `tokio::task::spawn_blocking`. No timeout can stop a step that blocks its thread, and a few
/// such steps stall the process. If the worker then cannot renew its leases, other workers take over its runs, and its
/// attempts in flight get an unknown outcome.
///
/// When a step has blocked for a second, the process names the step in the log, in the metric
/// `saga_threads_blocked_total`, and in [`Handle::status`](crate::Handle::status).
#[doc(alias = "worker")]
pub struct Engine<P = ()> {
    pub(crate) worker: Worker,
    client: Client,
    loops: Mutex<Vec<JoinHandle<()>>>,
    /// Keeps the environment alive as long as the engine, even if no step uses it.
    _environment: Option<Arc<P>>,
}

impl<P> fmt::Debug for Engine<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Engine").field("worker", &self.worker.shared.worker).finish_non_exhaustive()
    }
}

impl<P> Deref for Engine<P> {
    type Target = Client;
    fn deref(&self) -> &Client {
        &self.client
    }
}

/// An [`Engine`] without the type of its environment.
#[derive(Clone, Copy)]
pub struct UntypedEngine<'a> {
    pub(crate) worker: &'a Worker,
    pub(crate) client: &'a Client,
}

impl<P: Send + Sync + 'static> Engine<P> {
    #[doc(hidden)]
    pub fn untyped(&self) -> UntypedEngine<'_> {
        UntypedEngine { worker: &self.worker, client: &self.client }
    }

    /// Returns the ID of this worker.
    pub fn worker(&self) -> &WorkerId {
        &self.worker.shared.worker
    }

    /// Returns the engine's health, for liveness and readiness probes.
    ///
    /// The call does no I/O, so it is cheap and never waits for the store. It reports what the background tasks have
    /// observed. An outage shows within [`Settings::renew`](crate::Settings::renew), or five seconds later if the store
    /// hangs.
    pub fn health(&self) -> EngineHealth {
        EngineHealth::of(&self.worker.shared)
    }

    /// Stops the worker gracefully.
    ///
    /// The worker claims no more runs, gives attempts in flight up to `grace` to finish, and hands its runs over to
    /// other workers. An interrupted attempt does not count as failed, and stopping never undoes a run. Runs that you
    /// start on this engine afterwards are stored for other workers.
    ///
    /// Returns at most 7 seconds after `grace`, even if the store hangs. The result is `false` if other workers have to
    /// wait for a lease to expire.
    pub async fn stop(&self, grace: Duration) -> bool {
        let grace = grace.min(LONGEST);
        self.worker.shared.stop(Instant::now() + grace);
        let deadline = Instant::now() + grace + HANDOVER_TIME;
        let handed_over = drained(&self.worker.shared, deadline).await;
        let deadline = deadline.max(Instant::now() + MIN_LEAVE_TIME);
        let error = match timeout_at(deadline, self.worker.shared.store.leave(&self.worker.shared.worker)).await {
            Ok(left) => left.err().map(|error| error.to_string()),
            Err(elapsed) => Some(elapsed.to_string()),
        };
        if let Some(error) = error {
            warn!(%error, "the worker could not deregister from the store: other workers take over when its leases expire");
        }
        self.abort_loops();
        // A share that is not released in time is freed like that of a lost worker.
        let _ = timeout_at(deadline, crate::worker::release_shares(&self.worker.shared)).await;
        handed_over
    }
}

impl<P> Engine<P> {
    fn abort_loops(&self) {
        let loops = std::mem::take(&mut *self.loops.lock());
        loops.iter().for_each(JoinHandle::abort);
    }
}

impl<P> Drop for Engine<P> {
    fn drop(&mut self) {
        self.abort_loops();
    }
}

/// Hooks for the simulator.
#[cfg(feature = "simulate")]
#[doc(hidden)]
impl<P> Engine<P> {
    /// Returns the descriptions that a real worker would store for its definitions.
    pub fn described(&self) -> Vec<(saga_store::DefinitionRow, String)> {
        self.worker.shared.registry.described(false)
    }

    /// Refreshes the paused sagas without waiting for the next lease renewal.
    pub async fn read_paused_sagas(&self) {
        crate::worker::read_paused(&self.worker.shared).await;
    }

    /// Makes the worker read its circuit breakers now.
    pub fn read_breakers(&self) {
        self.worker.shared.breakers.values().for_each(|breaker| breaker.changed.notify_one());
    }

    /// Polls for due runs immediately.
    pub fn poll_now(&self) {
        self.worker.shared.due.notify_one();
    }

    /// Makes the worker drop all its runs, as if its leases had expired.
    pub fn lose_leases(&self) {
        self.worker.shared.leases.lose_all();
    }

    /// Ends the background tasks of a worker that has died.
    pub fn halt(&self) {
        self.abort_loops();
    }

    /// Makes a stop of this worker count as the end of a `run_due` with this budget.
    pub fn set_budget(&self, budget: Duration) {
        self.worker.shared.budget.get_or_init(|| budget);
    }

    /// Renews the leases now, even if the worker holds no run.
    pub fn renew_now(&self) {
        self.worker.shared.leases.taken.notify_one();
    }

    /// Runs the jobs that a simulation has as its event `sweep`.
    pub async fn sweep_now(&self) {
        use crate::worker::housekeeping::{Lifetime, Stage, run_passes};
        run_passes(&self.worker.job_context(&self.client), Lifetime::Permanent, Stage::Sweep).await;
    }

    /// Starts the runs of the schedules that are due now.
    #[cfg(feature = "schedules")]
    pub async fn start_scheduled(&self) -> bool {
        crate::worker::housekeeping::schedules::start_due(&self.worker.shared, Duration::ZERO).await.is_ok()
    }
}
