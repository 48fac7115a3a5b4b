//! Starts a run through the store, for any worker to claim.

use super::Client;
use super::descriptions::OwnerLookup;
use super::error::{ClientError, ClientFuture};
use super::handle::Handle;
use super::repeated_start::StartRequest;
use super::untyped_handle::UntypedHandle;
use crate::authoring::{Identity, Labels, SagaType, Start, can_begin, identity_of, saga_reader};
use crate::encoding::Encoding;
use crate::runtime::registry::{definition_of, row_of};
use crate::storage::new_run::{self, PreparedRun, RunNames};
use saga_model::definition::Definition;
use saga_model::exchange::{DecodeError, EncodeError, ValueReader};
use saga_model::journal::{Delay, RunContext};
use saga_model::payload::Payload;
use saga_model::run::{Priority, RunId, Timestamp};
use saga_store::metrics;
use saga_store::{DefinitionRow, Refused, Write, Written, limits, start_keys};
use std::pin::Pin;
use std::time::Duration;
use uuid::Uuid;

impl Client {
    /// Starts a run when awaited: `client.start(approval(submission)).key("sub-42").await`.
    pub fn start<S: SagaType>(&self, start: Start<S>) -> StartRun<S> {
        StartRun { client: self.clone(), start, options: StartOptions::default(), or_existing: false }
    }
}

/// A builder that starts a run, returned by [`Client::start`]. It does nothing until it is awaited.
#[must_use = "a start does nothing until it is awaited"]
#[derive(Debug)]
pub struct StartRun<S> {
    pub(crate) client: Client,
    pub(crate) start: Start<S>,
    pub(crate) options: StartOptions,
    pub(crate) or_existing: bool,
}

/// The options of a start.
#[derive(Debug, Clone, Default)]
pub struct StartOptions {
    /// The tenant; `None` for a run without one.
    pub tenant: Option<String>,
    /// The run key. It defaults to the run's ID.
    pub key: Option<String>,
    /// The delay of the body; `None` to start at once.
    pub delay: Option<Delay>,
    /// The priority; `None` for the one that the saga declares.
    pub priority: Option<Priority>,
    /// The context, which is not part of the input.
    pub context: RunContext,
}

impl<S: SagaType> StartRun<S> {
    /// Sets the tenant of the run: 1 to 255 bytes without control characters.
    ///
    /// Keys are scoped to the tenant. Workers are shared by all tenants: see
    /// [`TenantLimits`](saga_store::TenantLimits). Steps read the tenant with
    /// [`StepCx::tenant`](crate::authoring::StepCx::tenant).
    pub fn tenant(mut self, tenant: impl Into<String>) -> Self {
        self.options.tenant = Some(tenant.into());
        self
    }

    /// Sets the run key, which identifies one run of a tenant. Without it, every call creates a new run.
    ///
    /// Starting again with the same key and input returns the existing run. That holds for another version of the saga
    /// too, if both versions serialize the input identically. With a different input or saga, the call fails with
    /// [`Refused::KeyTaken`]. To accept a different input, add [`StartRun::or_existing`].
    ///
    /// A refused or cancelled run keeps its key. Starting again then returns that run and starts nothing:
    /// see [`Handle::was_cancelled`]. If the run was cancelled and the new call asks for another start time, the call
    /// fails with `KeyTaken` instead. To reschedule a run, cancel it and start another under a new key.
    ///
    /// Under `Defaults::V1`, the key stays taken after its run is purged or archived: see
    /// [`KeyPolicy`](start_keys::KeyPolicy).
    /// The call then fails with [`Refused::KeyPurged`].
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.options.key = Some(key.into());
        self
    }

    /// Returns the key's existing run even if its input or start time differs, instead of failing.
    ///
    /// Use it if a repeated request can have another input, for example one that contains the time of the request, or
    /// one whose type a deploy has changed. The existing run is not changed. [`Handle::is_new`],
    /// [`Handle::input_differs`], [`Handle::start_time_differs`] and [`Handle::was_cancelled`] report what happened.
    ///
    /// The run may have another [version](Handle::version) than `S`. The start still fails if the key belongs to
    /// another saga, and with [`ClientError::KeyRequired`] if it has no key. It cannot return a purged run: see
    /// [`StartRun::key`].
    ///
    /// # In a transaction
    ///
    /// The option also works for a start inside your transaction. On PostgreSQL, a concurrent start can take the key
    /// without your transaction seeing it. Your commit then fails with a serialization failure. Retry the transaction
    /// to get that run.
    ///
    /// A start inside a transaction does not read the blob store. If the existing run's input is stored there, the
    /// inputs cannot be compared. `input_differs` is then true, and a start without `or_existing` fails.
    ///
    /// # From SQL
    ///
    /// The PostgreSQL function `saga_start` has no such option. It returns the existing run if the input is the same,
    /// in any version. With another input or saga it raises `23505`, which aborts the transaction. To accept any input,
    /// call it only if `saga.saga_find(tenant, key)` returns no row, and use a savepoint to survive a concurrent start.
    pub fn or_existing(mut self) -> Self {
        self.or_existing = true;
        self
    }

    /// Sets the priority of the run, instead of the one that its saga declares.
    ///
    /// The runs that it starts, and its later turns, inherit the priority. A run that already has the key keeps its own.
    pub fn priority(mut self, priority: Priority) -> Self {
        self.options.priority = Some(priority);
        self
    }

    /// Adds a value to the run's context, such as the user or the request ID: `.context("user", "anna")`.
    ///
    /// Steps, checks and undos read it with [`StepCx::context`](crate::authoring::StepCx::context). Children, detached
    /// runs, `after_undo` runs, later turns and restarts inherit it. The runs that a schedule or SQL starts have none.
    /// In tests, `TestCx` and `explore(..)` have a method of the same name.
    ///
    /// The context is not part of the input. A repeated start with another context finds the run, which keeps the first.
    ///
    /// It is stored like a payload: a codec encodes it, an export contains it, and it is removed with its run.
    /// Operators who may read payloads see it, whatever the saga redacts. It is also a field of the run's span, and so
    /// appears in your logs. Keep secrets out of it. To search by a value, use a
    /// [`Label`](crate::authoring::Label) instead.
    ///
    /// The start fails with [`Refused::Rejected`] unless the context has at most 16 values, each of at most 255 bytes
    /// without control characters. A name has 1 to 64 ASCII letters, digits, `_`, `-` or `.`.
    pub fn context(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.options.context.insert(name, value);
        self
    }

    /// Stores the run now, and starts its body after `delay` on the store's clock.
    ///
    /// Until then, the run stores its signals and can be cancelled. The saga's `deadline` counts from the end of the
    /// delay. The delay is capped at 36,500 days.
    ///
    /// Starting the run again with the same [key](StartRun::key) does not change its start time.
    pub fn after(mut self, delay: Duration) -> Self {
        self.options.delay = Some(Delay::After(delay));
        self
    }

    /// Like [`StartRun::after`], but starts the body at `instant`, or immediately if that has passed.
    pub fn at(mut self, instant: impl Into<Timestamp>) -> Self {
        self.options.delay = Some(Delay::Until(instant.into()));
        self
    }
}

impl<S: SagaType> IntoFuture for StartRun<S> {
    type Output = Result<Handle<S>, ClientError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        typed(self.client.untyped_start(UntypedStart::of(self.start).or_existing(self.or_existing), self.options))
    }
}

pub(crate) fn typed<S: SagaType>(started: ClientFuture<'_, UntypedHandle>) -> ClientFuture<'_, Handle<S>> {
    Box::pin(async move { started.await.map(Handle::new) })
}

/// A type-erased [`Start`].
#[derive(Clone)]
pub struct UntypedStart {
    pub(crate) saga: &'static Definition,
    pub(crate) row: DefinitionRow,
    pub(crate) identity: Identity,
    /// Whether the client skips the requests that only prepare for later: the lookup of the configured owner, and the
    /// creation of the store's ID for a schedule. A simulation does not explore them.
    pub(crate) skips_lookups: bool,
    /// Set by [`UntypedStart::on`] if the client's engine does not have the saga.
    owner_lookup: Option<OwnerLookup>,
    owner: &'static str,
    labels: Option<Labels>,
    priority: Option<Priority>,
    pub(crate) can_begin: fn(RunId, &Payload) -> Result<(), DecodeError>,
    pub(crate) reader: ValueReader,
    pub(crate) inputs: Result<Payload, EncodeError>,
    /// Whether the caller accepts an existing run that differs from this start.
    pub(crate) or_existing: bool,
    /// The store's seed, from which the run's ID is derived together with its key.
    seed: Option<Uuid>,
}

impl UntypedStart {
    /// Serializes the inputs, and erases the saga's type.
    pub fn of<S: SagaType>(start: Start<S>) -> UntypedStart {
        UntypedStart {
            saga: definition_of::<S>(),
            row: row_of::<S>(),
            identity: identity_of::<S>(),
            skips_lookups: false,
            owner_lookup: None,
            owner: S::DEFINITION.owner,
            labels: S::LABELS,
            priority: S::PRIORITY,
            can_begin: can_begin::<S>,
            reader: saga_reader::<S>(),
            inputs: start.inputs(),
            or_existing: false,
            seed: None,
        }
    }

    /// Skips the store requests that a simulation does not explore, such as the lookup of the configured owner.
    #[cfg(feature = "simulate")]
    pub fn simulated(self) -> UntypedStart {
        UntypedStart { skips_lookups: true, ..self }
    }

    pub(crate) fn or_existing(self, or_existing: bool) -> UntypedStart {
        UntypedStart { or_existing, ..self }
    }

    pub(crate) fn with_seed(self, seed: Option<Uuid>) -> UntypedStart {
        UntypedStart { seed, ..self }
    }

    /// Takes the owner from the client's engine, or prepares to look it up if that engine lacks the saga. Fails if the
    /// engine has registered another Rust type for this definition, because it would run that type's code.
    pub(crate) fn on(mut self, client: &Client) -> Result<UntypedStart, ClientError> {
        let sagas = &client.local_sagas;
        let wanted = (&self.row.saga, self.row.version);
        // The sagas are sorted by name and version, so a binary search finds the first candidate.
        let first = sagas.partition_point(|(row, ..)| (&row.saga, row.version) < wanted);
        let mut candidates = sagas[first..].iter().take_while(|(row, ..)| (&row.saga, row.version) == wanted);
        if let Some((_, registered, owner)) = candidates.find(|(row, ..)| *row == self.row) {
            self.identity.check_apart(*registered, "saga")?;
            self.owner = owner;
        } else if !self.skips_lookups {
            self.owner_lookup = Some(OwnerLookup { cache: client.descriptions.clone(), row: self.row.clone() });
        }
        Ok(self)
    }

    /// Builds the run that `client` stores for any worker, and the lookup that must complete it first.
    pub(crate) fn prepare_for(
        self,
        client: &Client,
        options: StartOptions,
    ) -> Result<(PreparedRun, Option<OwnerLookup>), ClientError> {
        let mut start = self.on(client)?;
        let owner_lookup = start.owner_lookup.take();
        Ok((start.prepare(options, client.encoding(), Timestamp(0))?, owner_lookup))
    }

    /// Validates the start and builds the run to store. `now` is provisional: the store assigns the real start time.
    pub fn prepare(
        self,
        options: StartOptions,
        encoding: &Encoding,
        now: Timestamp,
    ) -> Result<PreparedRun, ClientError> {
        let StartOptions { tenant, key, delay, priority, context } = options;
        if self.or_existing && key.is_none() {
            return Err(ClientError::KeyRequired);
        }
        // Reject an empty name: it would mean "no tenant", and hide a failed tenant lookup in the caller.
        if let Some(tenant) = &tenant {
            limits::name("a tenant", tenant)?;
        }
        context.validate().map_err(Refused::Rejected)?;
        let mut inputs = self.inputs?;
        encoding.encode("the input", &mut inputs).map_err(EncodeError::Whole)?;
        let run = start_keys::run_id(self.seed, tenant.as_deref().unwrap_or_default(), &self.row.saga, key.as_deref());
        (self.can_begin)(run, &inputs)?;
        let key = key.unwrap_or_else(|| run.to_string());
        let names = RunNames { run, tenant: tenant.unwrap_or_default(), key };
        let definition = Definition { owner: self.owner, ..*self.saga };
        new_run::prepare_run(&definition, self.row, names, &inputs, None, encoding, now)
            .and_then(|prepared| prepared.delayed(delay, encoding))
            .and_then(|prepared| prepared.with_priority(priority.or(self.priority), encoding))
            .and_then(|prepared| prepared.with_context(&context, encoding))
            .and_then(|prepared| prepared.with_metadata(self.labels, encoding))
            .map_err(ClientError::Journal)
    }
}

/// A copy of a start with a key, in case the store's key policy asks for another ID.
pub(crate) struct StartCopy(Box<(UntypedStart, StartOptions)>);

impl StartCopy {
    pub(crate) fn of(start: &UntypedStart, options: &StartOptions) -> Option<StartCopy> {
        if options.key.is_some() { Some(StartCopy(Box::new((start.clone(), options.clone())))) } else { None }
    }
}

impl Client {
    /// Stores a run for any worker to claim.
    #[doc(hidden)]
    pub fn untyped_start(self, start: UntypedStart, options: StartOptions) -> ClientFuture<'static, UntypedHandle> {
        let seed = *self.id_seed.lock();
        self.enqueue(start.with_seed(seed), options)
    }

    /// Repeats a start under the ID that this seed gives it, and keeps the seed for later starts.
    pub(crate) fn start_with_seed(self, seed: Option<Uuid>, copy: StartCopy) -> ClientFuture<'static, UntypedHandle> {
        let (start, options) = *copy.0;
        *self.id_seed.lock() = seed;
        self.enqueue(start.with_seed(seed), options)
    }

    fn enqueue(self, start: UntypedStart, options: StartOptions) -> ClientFuture<'static, UntypedHandle> {
        let copy = StartCopy::of(&start, &options);
        let used_seed = start.seed;
        let saga = start.saga;
        let reader = start.reader;
        let delay = options.delay;
        let or_existing = start.or_existing;
        let prepared = start.prepare_for(&self, options).map(|(PreparedRun { new, run, .. }, owner_lookup)| {
            (new, owner_lookup, StartRequest { inputs: run.inputs, reader, delay, or_existing })
        });
        Box::pin(async move {
            let (mut new, owner_lookup, request) = prepared?;
            if let Some(lookup) = owner_lookup {
                lookup.apply(&mut new, |row| self.store.described(row)).await?;
            }
            self.encoding().offload_run(&mut new).await?;
            let handle = UntypedHandle::of_new_run(self, saga, &new);
            let client = &handle.client;
            match client.writer.write(Write::Create(new)).await? {
                Ok(Written::Existing(row)) => client.existing(saga, Ok(row), &request).await,
                Err(Refused::WrongRunId { seed })
                    if seed != used_seed
                        && let Some(copy) = copy =>
                {
                    handle.client.start_with_seed(seed, copy).await
                }
                Err(refused) => client.existing(saga, Err(refused), &request).await,
                Ok(_) => {
                    metrics::counter!("saga_runs_started_total", "saga" => saga.name).increment(1);
                    client.due.notify_one();
                    Ok(UntypedHandle { created: Some(tokio::time::Instant::now()), ..handle })
                }
            }
        })
    }
}
