//! Type erasure for the explored saga and its children, so that the simulator is compiled once instead of per saga.

use super::declarations::Declarations;
use super::record::Generation;
use super::world::{KEY, World};
use saga_engine::UntypedAdoption;
use saga_engine::authoring::step_table::AnyStep;
use saga_engine::authoring::{RunsOn, SagaType, Start};
use saga_engine::storage::encoding::Encoding;
use saga_engine::{
    Client, ClientError, ClientFuture, Completion, Engine, EngineBuilder, PreparedRun, StartOptions, UntypedStart,
};
use saga_model::definition::Definition;
use saga_model::journal::Delay;
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_operator::Operator;
use saga_store::{MemoryStore, Store};
use std::sync::Arc;
use std::time::Duration;

/// Wraps a step, for example in a fault injector.
pub(crate) type Wrap<'a> = &'a dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>;

/// A step that another system has executed: its name, its key, and its output if known.
pub(crate) type Evidence = (&'static str, String, Option<Payload>);

/// The sagas of an exploration, with their types erased.
pub(crate) trait SagaSet: Send + Sync {
    fn definition(&self) -> &'static Definition;
    /// Returns the sagas of new workers, starting with the explored one.
    fn declarations(&self) -> &[Declarations];
    /// Returns the sagas of old workers. Empty if the test has no old version.
    fn old_declarations(&self) -> &[Declarations];
    /// Builds a worker that registers all sagas of its generation.
    fn worker(
        &self,
        number: u32,
        generation: Generation,
        store: Arc<dyn Store>,
        world: &World,
        wrap: Wrap<'_>,
    ) -> EngineBuilder<()>;
    #[cfg(feature = "schedules")]
    fn schedule(
        &self,
        client: &Client,
        cron: saga_model::schedule::Cron,
    ) -> saga_engine::client::schedules::NewSchedule;

    /// Prepares the run as a program of this generation would.
    fn prepare_run(
        &self,
        generation: Generation,
        now: Timestamp,
        delay: Option<Duration>,
    ) -> Result<PreparedRun, ClientError>;
    /// Starts the new version under `key`, through the client.
    fn start<'a>(&self, client: &'a Client, key: &str, delay: Option<Duration>) -> ClientFuture<'a, RunId>;
    /// Reads the explored run's shown state through its handle. Fails if the handle cannot be awaited.
    fn read<'a>(&self, client: &'a Client) -> ClientFuture<'a, Option<serde_json::Value>>;
    /// Adopts the run with this evidence. Returns whether that was accepted.
    fn adopt<'a>(&'a self, world: &World, evidence: Vec<Evidence>, by: &'a Operator) -> ClientFuture<'a, bool>;
}

pub(crate) struct Registration<P> {
    register: fn(EngineBuilder<P>) -> EngineBuilder<P>,
    declarations: Declarations,
}

impl<P: Send + Sync + 'static> Registration<P> {
    pub(crate) fn of<S: RunsOn<P>>() -> Registration<P> {
        Registration { register: EngineBuilder::saga::<S>, declarations: Declarations::of::<S, P>() }
    }

    fn name(&self) -> &'static str {
        self.declarations.definition.name
    }
}

pub(crate) type MakeStart = Box<dyn Fn() -> UntypedStart + Send + Sync>;

pub(crate) fn untyped<S: SagaType>(start: impl Fn() -> Start<S> + Send + Sync + 'static) -> MakeStart {
    Box::new(move || UntypedStart::of(start()))
}

fn options(key: &str, delay: Option<Duration>) -> StartOptions {
    StartOptions { key: Some(key.to_owned()), tenant: None, delay: delay.map(Delay::After) }
}

/// The sagas that a test names besides the explored one.
pub(crate) struct OtherSagas<P> {
    pub(crate) children: Vec<Registration<P>>,
    /// The old versions of the saga and of its children.
    pub(crate) old: Vec<Registration<P>>,
    pub(crate) old_start: Option<MakeStart>,
}

impl<P> Default for OtherSagas<P> {
    fn default() -> Self {
        OtherSagas { children: Vec::new(), old: Vec::new(), old_start: None }
    }
}

/// The sagas of one generation of workers.
struct Registry<P> {
    register: Vec<fn(EngineBuilder<P>) -> EngineBuilder<P>>,
    declarations: Vec<Declarations>,
}

impl<P> Registry<P> {
    fn of<'a>(members: impl Iterator<Item = &'a Registration<P>>) -> Registry<P>
    where
        P: 'a,
    {
        let (register, declarations) = members.map(|member| (member.register, member.declarations.clone())).unzip();
        Registry { register, declarations }
    }
}

/// A saga in its environment.
pub(crate) struct TypedSagaSet<P> {
    start: MakeStart,
    /// Decodes the outcome of a run, as the saga's handle does.
    read_outcome: fn(Completion) -> Result<(), ClientError>,
    environment: Box<dyn Fn(&World) -> P + Send + Sync>,
    new: Registry<P>,
    old: Registry<P>,
    old_start: Option<MakeStart>,
}

impl<P: Send + Sync + 'static> TypedSagaSet<P> {
    pub(crate) fn of<S: RunsOn<P>>(
        start: MakeStart,
        environment: Box<dyn Fn(&World) -> P + Send + Sync>,
        mut others: OtherSagas<P>,
    ) -> TypedSagaSet<P> {
        others.children.insert(0, Registration::of::<S>());
        TypedSagaSet::new(start, |completion| completion.read::<S::Output, S::Error>().map(drop), environment, others)
    }

    /// `others.children[0]` must be the explored saga.
    fn new(
        start: MakeStart,
        read_outcome: fn(Completion) -> Result<(), ClientError>,
        environment: Box<dyn Fn(&World) -> P + Send + Sync>,
        others: OtherSagas<P>,
    ) -> TypedSagaSet<P> {
        let OtherSagas { children: new, old, old_start } = others;
        // As in a real deploy, new workers keep the old versions that they do not continue.
        let is_replaced = |old: &&Registration<P>| {
            new.iter().any(|new| new.declarations.runs(old.name(), old.declarations.definition.version))
        };
        let is_unchanged = |new: &&Registration<P>| !old.is_empty() && old.iter().all(|old| old.name() != new.name());
        TypedSagaSet {
            new: Registry::of(new.iter().chain(old.iter().filter(|old| !is_replaced(old)))),
            old: Registry::of(old.iter().chain(new.iter().filter(is_unchanged))),
            start,
            read_outcome,
            environment,
            old_start,
        }
    }

    fn builder(&self, generation: Generation, store: Arc<dyn Store>, world: &World) -> EngineBuilder<P> {
        let registry = if generation == Generation::Old { &self.old } else { &self.new };
        registry.register.iter().fold(Engine::builder(store, (self.environment)(world)), |builder, saga| saga(builder))
    }
}

impl<P: Send + Sync + 'static> SagaSet for TypedSagaSet<P> {
    fn definition(&self) -> &'static Definition {
        self.new.declarations[0].definition
    }

    fn declarations(&self) -> &[Declarations] {
        &self.new.declarations
    }

    fn old_declarations(&self) -> &[Declarations] {
        &self.old.declarations
    }

    fn worker(
        &self,
        number: u32,
        generation: Generation,
        store: Arc<dyn Store>,
        world: &World,
        wrap: Wrap<'_>,
    ) -> EngineBuilder<()> {
        self.builder(generation, store, world).simulated(number, wrap)
    }

    #[cfg(feature = "schedules")]
    fn schedule(
        &self,
        client: &Client,
        cron: saga_model::schedule::Cron,
    ) -> saga_engine::client::schedules::NewSchedule {
        client.untyped_schedule(KEY.to_owned(), cron, (self.start)())
    }

    fn prepare_run(
        &self,
        generation: Generation,
        now: Timestamp,
        delay: Option<Duration>,
    ) -> Result<PreparedRun, ClientError> {
        let start = self.old_start.as_ref().filter(|_| generation == Generation::Old).unwrap_or(&self.start);
        start().prepare(options(KEY, delay), &Encoding::default(), now)
    }

    fn start<'a>(&self, client: &'a Client, key: &str, delay: Option<Duration>) -> ClientFuture<'a, RunId> {
        let started = client.clone().untyped_start((self.start)(), options(key, delay));
        Box::pin(async move { Ok(started.await?.run) })
    }

    fn read<'a>(&self, client: &'a Client) -> ClientFuture<'a, Option<serde_json::Value>> {
        read(client, self.definition(), self.read_outcome)
    }

    fn adopt<'a>(&'a self, world: &World, evidence: Vec<Evidence>, by: &'a Operator) -> ClientFuture<'a, bool> {
        // The engine only supplies the sagas. The adopted run is written to the operator's store.
        let builder = self.builder(Generation::New, Arc::new(MemoryStore::new()), world).simulated(0, &|step| step);
        adopt(builder, &self.start, evidence, by)
    }
}

fn read<'a>(
    client: &'a Client,
    saga: &'static Definition,
    read_outcome: fn(Completion) -> Result<(), ClientError>,
) -> ClientFuture<'a, Option<serde_json::Value>> {
    Box::pin(async move {
        let Some(handle) = client.untyped_find(saga, "", KEY).await? else { return Ok(None) };
        if let Ok(ended) = tokio::time::timeout(Duration::ZERO, handle.completion_or_review()).await
            && let Ok(completion) = ended?
        {
            read_outcome(completion)?;
        }
        Ok(handle.shown_state().await?.map(|state| state.read()).transpose()?)
    })
}

fn adopt<'a>(
    builder: EngineBuilder<()>,
    start: &'a MakeStart,
    evidence: Vec<Evidence>,
    by: &'a Operator,
) -> ClientFuture<'a, bool> {
    Box::pin(async move {
        let Ok(engine) = builder.start().await else { return Ok(false) };
        let mut adoption = UntypedAdoption::new(start(), options(KEY, None));
        for (step, key, output) in evidence {
            adoption = adoption.with(step, Ok(output), key, "simulated".to_owned());
        }
        Ok(adoption.by(engine.untyped(), by, "simulated").await?.is_ok())
    })
}
