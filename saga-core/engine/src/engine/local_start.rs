//! Starts a run on the local worker if possible, which stores the run and its first step in one commit.

use super::{Engine, UntypedEngine};
use crate::authoring::{RunsOn, SagaType, Start};
use crate::client::Client;
use crate::client::error::{ClientError, ClientFuture};
use crate::client::handle::Handle;
use crate::client::inside::request::JoinsTransactions;
use crate::client::inside::{Answer, Uncommitted};
use crate::client::repeated_start::StartRequest;
use crate::client::start::{StartCopy, StartOptions, StartRun, UntypedStart, typed};
use crate::client::untyped_handle::UntypedHandle;
use crate::driver::{CreateResult, PendingCreate, RunDriver};
use crate::runtime::registry::RegisteredSaga;
use crate::runtime::slots::Slot;
use crate::storage::new_run::PreparedRun;
use crate::worker::{Worker, drive_run};
use saga_model::journal::Delay;
use saga_model::run::{Priority, Timestamp};
use saga_store::{Refused, StoreError};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

impl<P: Send + Sync + 'static> Engine<P> {
    /// Starts a run when awaited: `engine.start(order(cart)).key("order-42").await`.
    ///
    /// If this worker has a free slot, it executes the run immediately, and stores the run and its first step in one
    /// commit.
    pub fn start<S: RunsOn<P>>(&self, start: Start<S>) -> EngineStart<'_, P, S> {
        EngineStart { engine: self, start, options: StartOptions::default(), or_existing: false }
    }

    /// Starts a prepared run on this worker.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub async fn begin(&self, prepared: PreparedRun) -> Result<CreateResult, StoreError> {
        let missing = || StoreError::Unavailable("this worker is at capacity, or does not have the saga".to_owned());
        let registered = self.worker.shared.registry.get(&prepared.new.definition).ok_or_else(missing)?;
        let slot = self.worker.shared.slots.acquire_for_start(&prepared.run.saga, &prepared.run.tenant);
        let slot = slot.ok_or_else(missing)?;
        spawn_driver(&self.worker, prepared, registered, slot).ok_or_else(duplicate_id)?.await
    }
}

/// A builder that starts a run, returned by [`Engine::start`]. It does nothing until it is awaited.
#[must_use = "a start does nothing until it is awaited"]
pub struct EngineStart<'a, P, S> {
    engine: &'a Engine<P>,
    start: Start<S>,
    options: StartOptions,
    or_existing: bool,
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

    /// Sets the run's idempotency key; see [`StartRun::key`].
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.options.key = Some(key.into());
        self
    }

    /// Returns the key's existing run even if its input or start time differs; see [`StartRun::or_existing`].
    pub fn or_existing(mut self) -> Self {
        self.or_existing = true;
        self
    }

    /// Sets the priority of the run; see [`StartRun::priority`].
    pub fn priority(mut self, priority: Priority) -> Self {
        self.options.priority = Some(priority);
        self
    }

    /// Adds a value to the run's context; see [`StartRun::context`].
    pub fn context(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.options.context.insert(name, value);
        self
    }

    /// Starts the body after `delay`; see [`StartRun::after`].
    pub fn after(mut self, delay: Duration) -> Self {
        self.options.delay = Some(Delay::After(delay));
        self
    }

    /// Starts the body at `instant`; see [`StartRun::at`].
    pub fn at(mut self, instant: impl Into<Timestamp>) -> Self {
        self.options.delay = Some(Delay::Until(instant.into()));
        self
    }

    /// Starts the run inside your own transaction; see [`StartRun::in_transaction`]. Any worker may claim it after the
    /// commit.
    #[doc(alias = "inside")]
    pub fn in_transaction<'a, D: JoinsTransactions>(
        self,
        store: &D,
        tx: D::Connection<'a>,
    ) -> Answer<'a, D, Uncommitted<S, D>> {
        let EngineStart { engine, start, options, or_existing } = self;
        StartRun { client: Client::clone(engine), start, options, or_existing }.in_transaction(store, tx)
    }

    /// The former name of [`Self::in_transaction`].
    #[doc(hidden)]
    pub fn inside<'a, D: JoinsTransactions>(
        self,
        store: &D,
        tx: D::Connection<'a>,
    ) -> Answer<'a, D, Uncommitted<S, D>> {
        self.in_transaction(store, tx)
    }
}

impl<'a, P: Send + Sync + 'static, S: RunsOn<P>> IntoFuture for EngineStart<'a, P, S> {
    type Output = Result<Handle<S>, ClientError>;
    type IntoFuture = std::pin::Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        typed(self.engine.untyped().start(UntypedStart::of(self.start).or_existing(self.or_existing), self.options))
    }
}

impl<'a> UntypedEngine<'a> {
    fn start(self, start: UntypedStart, options: StartOptions) -> ClientFuture<'a, UntypedHandle> {
        let shared = &self.worker.shared;
        let client = self.client.clone();
        let saga = start.saga;
        let reader = start.reader;
        let definition = &start.row;
        let or_existing = start.or_existing;
        // If the tenant has a limit, enqueue the run: only the store knows how many runs of the tenant are in flight.
        let tenant = options.tenant.as_deref().unwrap_or_default();
        let is_limited = shared.settings.tenants.of(tenant).is_some();
        let seed = if options.key.is_some() { *client.id_seed.lock() } else { None };
        let registered = shared.registry.get(definition);
        // After a restore of the store, a recovery also concerns new runs with a derived ID or a `once` step. If this
        // worker is overdue to check for one, enqueue the run: the worker checks before it loads an enqueued run.
        let has_once_step = registered.as_ref().is_some_and(|saga| !saga.once.is_empty());
        let may_miss_recovery = (seed.is_some() || has_once_step) && shared.losses.is_overdue();
        let must_enqueue = is_limited
            || may_miss_recovery
            || options.delay.is_some()
            || shared.is_stopping()
            || !shared.can_renew()
            || shared.paused.has(definition);
        let slot = if must_enqueue { None } else { shared.slots.acquire_for_start(&definition.saga, tenant) };
        if registered.is_none() {
            info!(saga = definition.saga, "this engine does not run the saga: the run waits for a worker that does");
            crate::telemetry::terminal::print_unregistered_saga(&definition.saga, start.identity.in_code());
        }
        let (Some(slot), Some(registered)) = (slot, registered) else {
            return client.untyped_start(start, options);
        };
        let copy = StartCopy::of(&start, &options);
        Box::pin(async move {
            // The block keeps the prepared run out of the future's state.
            let (handle, inputs, created) = {
                let start = start.with_seed(seed).on(&client)?;
                let prepared = start.prepare(options, client.encoding(), shared.clock.now())?;
                let handle = UntypedHandle::of_new_run(client, saga, &prepared.new);
                let inputs = prepared.run.inputs.clone();
                (handle, inputs, spawn_driver(self.worker, prepared, registered, slot))
            };
            let Some(created) = created else {
                // This worker is executing a run with the same derived ID. The store decides how to answer a duplicate.
                let Some(copy) = copy else { return Err(duplicate_id().into()) };
                return handle.client.start_with_seed(seed, copy).await;
            };
            let existing = match created.await? {
                CreateResult::Created => return Ok(handle),
                CreateResult::Existing(row) => Ok(row),
                CreateResult::Refused(Refused::WrongRunId { seed }) if let Some(copy) = copy => {
                    return handle.client.start_with_seed(seed, copy).await;
                }
                CreateResult::Refused(refused) => Err(refused),
            };
            // A delayed start never takes this path.
            let request = StartRequest { inputs, reader, delay: None, or_existing };
            Box::pin(handle.client.existing(saga, existing, &request)).await
        })
    }
}

fn duplicate_id() -> StoreError {
    StoreError::Unavailable("this worker is executing another run with the same ID".to_owned())
}

/// Spawns a driver that creates the run in the same commit as its first step. Returns `None` if the worker has a run
/// with that ID.
fn spawn_driver(
    worker: &Worker,
    prepared: PreparedRun,
    registered: Arc<RegisteredSaga>,
    slot: Slot,
) -> Option<impl Future<Output = Result<CreateResult, StoreError>> + use<>> {
    let PreparedRun { new, first, run } = prepared;
    let leases = &worker.shared.leases;
    let length = worker.shared.settings.lease;
    let lease = leases.add_for_start(run.id, length)?;
    lease.hold_slot(slot);
    let guard = leases.guard(run.id, &lease);
    let (answer, created) = oneshot::channel();
    let key = new.key.clone();
    let create = Box::new(PendingCreate { run: new, answer });
    let driver = RunDriver::of_new_run(create, run, first, registered, lease);
    // The caller's runtime may end before the engine stops, as that of an actix-web worker does. That would abort the
    // run's attempt, and leave its outcome unknown.
    let runtime = worker.shared.writer.runtime();
    let worker = worker.clone();
    runtime.spawn(async move {
        drive_run(&worker, driver, key).await;
        drop(guard);
    });
    let stopped = |_| StoreError::Unavailable("the engine stopped before it stored the run".to_owned());
    Some(async move { created.await.map_err(stopped)? })
}
