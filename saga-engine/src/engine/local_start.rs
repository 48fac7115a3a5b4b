//! Decides whether the worker on which a run is started keeps it. If so, the run and its first step are stored in one commit.

use super::{Engine, UntypedEngine};
use crate::authoring::{RunsOn, SagaType, Start};
use crate::client::Client;
use crate::client::error::{ClientError, ClientFuture};
use crate::client::handle::Handle;
use crate::client::inside::request::JoinsTransactions;
use crate::client::inside::{Answer, Uncommitted};
use crate::client::repeated_start::StartRequest;
use crate::client::start::{StartOptions, StartRun, UntypedStart, typed};
use crate::client::untyped_handle::UntypedHandle;
use crate::driver::{CreateResult, PendingCreate, RunDriver};
use crate::runtime::registry::RegisteredSaga;
use crate::storage::new_run::PreparedRun;
use crate::worker::{Worker, drive_run};
use saga_model::journal::Delay;
use saga_model::run::Timestamp;
use saga_store::StoreError;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::Instant;

impl<P: Send + Sync + 'static> Engine<P> {
    /// Starts a run: `engine.start(order(cart)).key("order-42").await`. This worker runs it at once if it has room, and then stores the new run
    /// and its first step in one commit.
    pub fn start<S: RunsOn<P>>(&self, start: Start<S>) -> EngineStart<'_, P, S> {
        EngineStart { engine: self, start, options: StartOptions::default() }
    }

    /// Begins a run here, as it was prepared.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub async fn begin(&self, beginning: PreparedRun) -> Result<CreateResult, StoreError> {
        let missing = || StoreError::Unavailable("this worker has no room, or does not know the saga".to_owned());
        let registered = self.worker.shared.registry.get(&beginning.new.definition).cloned().ok_or_else(missing)?;
        let slot = self.worker.shared.slots.acquire_for_start().ok_or_else(missing)?;
        created(&self.worker, beginning, registered, slot).await
    }
}

/// The start of a run on an engine, with its options. Nothing starts until you await it.
#[must_use = "a start does nothing until it is awaited"]
pub struct EngineStart<'a, P, S> {
    engine: &'a Engine<P>,
    start: Start<S>,
    options: StartOptions,
}

impl<P, S> fmt::Debug for EngineStart<'_, P, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EngineStart")
            .field("tenant", &self.options.tenant)
            .field("key", &self.options.key)
            .finish_non_exhaustive()
    }
}

impl<P, S: SagaType> EngineStart<'_, P, S> {
    /// Sets the tenant of the run; see [`StartRun::tenant`].
    pub fn tenant(mut self, tenant: impl Into<String>) -> Self {
        self.options.tenant = Some(tenant.into());
        self
    }

    /// Sets the idempotency key of the start; see [`StartRun::key`].
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.options.key = Some(key.into());
        self
    }

    /// Begins the body this much later; see [`StartRun::after`].
    pub fn after(mut self, delay: Duration) -> Self {
        self.options.delay = Some(Delay::After(delay));
        self
    }

    /// Begins the body at this instant; see [`StartRun::at`].
    pub fn at(mut self, instant: impl Into<Timestamp>) -> Self {
        self.options.delay = Some(Delay::Until(instant.into()));
        self
    }

    /// Starts the run in your own transaction; see [`StartRun::inside`]. Any worker may take it up after the commit.
    pub fn inside<'a, D: JoinsTransactions>(
        self,
        store: &D,
        tx: D::Connection<'a>,
    ) -> Answer<'a, D, Uncommitted<S, D>> {
        StartRun { client: Client::clone(self.engine), start: self.start, options: self.options }.inside(store, tx)
    }
}

impl<'a, P: Send + Sync + 'static, S: RunsOn<P>> IntoFuture for EngineStart<'a, P, S> {
    type Output = Result<Handle<S>, ClientError>;
    type IntoFuture = std::pin::Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        typed(self.engine.untyped().start(UntypedStart::of(self.start), self.options))
    }
}

impl<'a> UntypedEngine<'a> {
    fn start(self, start: UntypedStart, options: StartOptions) -> ClientFuture<'a, UntypedHandle> {
        let (shared, client) = (&self.worker.shared, self.client.clone());
        let (saga, definition) = (start.saga, &start.row);
        // How many runs a limited tenant has already is known to the store alone.
        let is_limited = shared.settings.tenants.of(options.tenant.as_deref().unwrap_or_default()).is_some();
        let is_for_others = is_limited
            || options.delay.is_some()
            || shared.is_stopping()
            || !shared.can_renew()
            || shared.paused.has(definition);
        let slot = if is_for_others { None } else { shared.slots.acquire_for_start() };
        let registered = shared.registry.get(definition).cloned();
        if registered.is_none() {
            tracing::info!(
                saga = definition.saga,
                "this engine does not run the saga: the run waits for a worker that does"
            );
            crate::telemetry::terminal::print_unregistered_saga(&definition.saga);
        }
        let (Some(slot), Some(registered)) = (slot, registered) else {
            return client.untyped_start(start, options);
        };
        Box::pin(async move {
            // In a block, so that the future has no room for the new run.
            let (handle, inputs, created) = {
                let beginning = start.prepare(options, client.encoding(), shared.clock.now())?;
                let (handle, inputs) =
                    (UntypedHandle::of_new_run(client, saga, &beginning.new), beginning.run.inputs.clone());
                (handle, inputs, created(self.worker, beginning, registered, slot))
            };
            let there = match created.await? {
                CreateResult::Created => return Ok(handle),
                CreateResult::Existing(row) => Ok(row),
                CreateResult::Refused(refused) => Err(refused),
            };
            // A delayed start does not come here.
            Box::pin(handle.client.existing(saga, there, &StartRequest { inputs, delay: None })).await
        })
    }
}

/// Has a run created by whoever drives it, together with its first step.
fn created(
    worker: &Worker,
    beginning: PreparedRun,
    registered: Arc<RegisteredSaga>,
    slot: OwnedSemaphorePermit,
) -> impl Future<Output = Result<CreateResult, StoreError>> + use<> {
    let PreparedRun { new, first, run } = beginning;
    let (leases, length) = (&worker.shared.leases, worker.shared.settings.lease);
    let lease = leases.add(run.id, 1, 0, Instant::now(), length);
    lease.hold_slot(slot);
    let guard = leases.guard(run.id, &lease);
    let (answer, created) = oneshot::channel();
    let key = new.key.clone();
    let create = Box::new(PendingCreate { run: new, answer });
    let driver = RunDriver::of_new_run(create, run, first, registered, lease);
    let worker = worker.clone();
    tokio::spawn(async move {
        drive_run(&worker, driver, key).await;
        drop(guard);
    });
    let gone = |_| StoreError::Unavailable("the engine stopped before it stored the run".to_owned());
    async move { created.await.map_err(gone)? }
}
