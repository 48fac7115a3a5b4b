//! Starts a run from a program, for whichever worker takes it.

use super::Client;
use super::error::{ClientError, ClientFuture};
use super::handle::Handle;
use super::repeated_start::StartRequest;
use super::untyped_handle::UntypedHandle;
use crate::authoring::{Labels, SagaType, Start, can_begin};
use crate::runtime::registry::{definition_of, row_of};
use crate::storage::encoding::Encoding;
use crate::storage::new_run::{self, PreparedRun, RunNames};
use saga_model::definition::Definition;
use saga_model::exchange::{DecodeError, EncodeError};
use saga_model::journal::Delay;
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::{DefinitionRow, Write, Written, limits};
use std::future::IntoFuture;
use std::pin::Pin;
use std::time::Duration;

impl Client {
    /// Prepares the start of a run: `client.start(approval(submission)).key("sub-42").await`.
    pub fn start<S: SagaType>(&self, start: Start<S>) -> StartRun<S> {
        StartRun { client: self.clone(), start, options: StartOptions::default() }
    }
}

/// The start of a run, with its options. Nothing starts until you await it.
#[must_use = "a start does nothing until it is awaited"]
#[derive(Debug)]
pub struct StartRun<S> {
    pub(crate) client: Client,
    pub(crate) start: Start<S>,
    pub(crate) options: StartOptions,
}

/// What a caller says about a start besides its saga.
#[derive(Debug, Clone, Default)]
pub struct StartOptions {
    /// The tenant; `None` for a run without one.
    pub tenant: Option<String>,
    /// The idempotency key. It defaults to the run's ID.
    pub key: Option<String>,
    /// The delay of the body; `None` to start at once.
    pub delay: Option<Delay>,
}

impl<S: SagaType> StartRun<S> {
    /// Sets the tenant of the run: 1 to 255 bytes without control characters. Two tenants can use the same key for different runs. All
    /// tenants share the workers, see [`TenantLimits`](saga_store::TenantLimits). Steps read the tenant with
    /// [`StepCx::tenant`](crate::authoring::StepCx::tenant).
    pub fn tenant(mut self, tenant: impl Into<String>) -> Self {
        self.options.tenant = Some(tenant.into());
        self
    }

    /// Sets the idempotency key of the start. A second start with the same key and the same input returns the same run,
    /// also if it is of another version of the saga; with another input or another saga it fails with
    /// [`Refused::KeyTaken`](saga_store::Refused::KeyTaken). Without a key, every start makes a new run.
    ///
    /// A cancelled run keeps its key. A second start then returns it, logs a warning, and starts nothing: see
    /// [`Handle::was_cancelled`]. If that start asks for another time than the first, it fails with `KeyTaken`.
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.options.key = Some(key.into());
        self
    }

    /// Stores the run now, and begins its body this much later by the store's clock. Until then the run keeps its signals and can be cancelled. The saga's
    /// `deadline` counts from then. More than 36,500 days count as 36,500 days.
    pub fn after(mut self, delay: Duration) -> Self {
        self.options.delay = Some(Delay::After(delay));
        self
    }

    /// As [`StartRun::after`], at this instant. If it has passed, the body begins at once.
    pub fn at(mut self, instant: impl Into<Timestamp>) -> Self {
        self.options.delay = Some(Delay::Until(instant.into()));
        self
    }
}

impl<S: SagaType> IntoFuture for StartRun<S> {
    type Output = Result<Handle<S>, ClientError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        typed(self.client.untyped_start(UntypedStart::of(self.start), self.options))
    }
}

/// Gives the handle of a start the type of its saga.
pub(crate) fn typed<S: SagaType>(started: ClientFuture<'_, UntypedHandle>) -> ClientFuture<'_, Handle<S>> {
    Box::pin(async move { started.await.map(Handle::new) })
}

/// A [`Start`] without the type of its saga.
pub struct UntypedStart {
    pub(crate) saga: &'static Definition,
    pub(crate) row: DefinitionRow,
    labels: Option<Labels>,
    pub(crate) can_begin: fn(RunId, &Payload) -> Result<(), DecodeError>,
    pub(crate) inputs: Result<Payload, EncodeError>,
}

impl UntypedStart {
    /// Serializes the inputs, and erases the saga's type.
    pub fn of<S: SagaType>(start: Start<S>) -> UntypedStart {
        UntypedStart {
            saga: definition_of::<S>(),
            row: row_of::<S>(),
            labels: S::LABELS,
            can_begin: can_begin::<S>,
            inputs: start.inputs(),
        }
    }

    /// The run that is to be written; see `new_run::beginning` about `now`.
    pub fn prepare(
        self,
        options: StartOptions,
        encoding: &Encoding,
        now: Timestamp,
    ) -> Result<PreparedRun, ClientError> {
        let StartOptions { tenant, key, delay } = options;
        // An empty name would be nobody: whoever looked a tenant up and found nothing must hear of it.
        tenant.as_deref().map_or(Ok(()), |tenant| limits::name("a tenant", tenant))?;
        let mut inputs = self.inputs?;
        encoding.encode("the input", &mut inputs).map_err(EncodeError::Whole)?;
        let run = RunId::fresh();
        (self.can_begin)(run, &inputs)?;
        let key = key.unwrap_or_else(|| run.to_string());
        let known = RunNames { run, tenant: tenant.unwrap_or_default(), key };
        new_run::prepare_run(self.saga, self.row, known, &inputs, None, encoding, now)
            .and_then(|prepared| prepared.delayed(delay, encoding)?.with_metadata(self.labels, encoding))
            .map_err(ClientError::Journal)
    }
}

impl Client {
    /// Stores a run for whichever worker takes it.
    #[doc(hidden)]
    pub fn untyped_start(self, start: UntypedStart, options: StartOptions) -> ClientFuture<'static, UntypedHandle> {
        let (saga, delay) = (start.saga, options.delay);
        let prepared = start.prepare(options, self.encoding(), Timestamp(0));
        let prepared = prepared.map(|PreparedRun { new, run, .. }| (new, StartRequest { inputs: run.inputs, delay }));
        Box::pin(async move {
            let (mut new, wanted) = prepared?;
            self.encoding().offload_run(&mut new).await?;
            let handle = UntypedHandle::of_new_run(self, saga, &new);
            let client = &handle.client;
            match client.writer.write(Write::Create(new)).await? {
                Ok(Written::Existing(row)) => client.existing(saga, Ok(row), &wanted).await,
                Err(refused) => client.existing(saga, Err(refused), &wanted).await,
                Ok(_) => {
                    metrics::counter!("saga_runs_started_total", "saga" => saga.name).increment(1);
                    client.due.notify_one();
                    Ok(handle)
                }
            }
        })
    }
}
