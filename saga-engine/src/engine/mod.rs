//! The [`Engine`]: a worker and a client in one process.

pub(crate) mod adoption;
pub(crate) mod builder;
pub(crate) mod local_start;

use crate::client::Client;
use crate::worker::{Worker, drained};
use saga_model::contract::duration::LONGEST;
use saga_store::WorkerId;
use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// A running engine: a worker that runs sagas, and a [`Client`] in the same process.
///
/// Call [`Engine::stop`] before you drop it. Otherwise other workers take over its runs only when the leases end.
pub struct Engine<P = ()> {
    pub(crate) worker: Worker,
    client: Client,
    loops: Mutex<Vec<JoinHandle<()>>>,
    /// Lives as long as the engine, also if no step has it.
    _environment: Arc<P>,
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

    /// The definitions, as a real worker describes them to its store.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn described(&self) -> Vec<(saga_store::DefinitionRow, String)> {
        self.worker.shared.registry.described(false)
    }

    /// Reads which sagas are paused now, and not with the next renewal.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub async fn read_paused_sagas(&self) {
        crate::worker::read_paused(&self.worker.shared).await;
    }

    /// Looks for due runs now.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn poll_now(&self) {
        self.worker.shared.due.notify_one();
    }

    /// Makes the worker leave all its runs, as when its leases run out.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn lose_leases(&self) {
        self.worker.shared.leases.lose_all();
    }

    /// Renews the leases now, even if the worker holds no run.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn renew_now(&self) {
        self.worker.shared.leases.taken.notify_one();
    }

    /// Starts the runs of the schedules that are due now.
    #[cfg(all(feature = "simulate", feature = "schedules"))]
    #[doc(hidden)]
    pub async fn start_scheduled(&self) -> bool {
        crate::worker::schedules::start_due(&self.worker.shared, Duration::ZERO).await.is_ok()
    }

    /// The ID of this worker.
    pub fn worker(&self) -> &WorkerId {
        &self.worker.shared.worker
    }

    /// Stops the worker. It claims no more runs, gives running attempts up to `grace` to end, and hands its runs over
    /// to other workers. An attempt that it interrupts does not count as failed, and a stop never undoes a run.
    ///
    /// Returns `false` if other workers have to wait for the end of a lease. Runs that you start on this engine
    /// afterwards are stored, and other workers run them.
    pub async fn stop(&self, grace: Duration) -> bool {
        let grace = grace.min(LONGEST);
        self.worker.shared.stop(Instant::now() + grace);
        let handed_over = drained(&self.worker.shared, Instant::now() + grace + Duration::from_secs(5)).await;
        if let Err(error) = self.worker.shared.store.leave(&self.worker.shared.worker).await {
            tracing::warn!(%error, "the worker could not sign off from the store: other workers take over when its leases end");
        }
        let loops = std::mem::take(&mut *self.loops.lock().unwrap_or_else(std::sync::PoisonError::into_inner));
        for task in loops {
            task.abort();
        }
        crate::worker::release_shares(&self.worker.shared).await;
        handed_over
    }
}

impl<P> Drop for Engine<P> {
    fn drop(&mut self) {
        for task in self.loops.lock().unwrap_or_else(std::sync::PoisonError::into_inner).drain(..) {
            task.abort();
        }
    }
}
