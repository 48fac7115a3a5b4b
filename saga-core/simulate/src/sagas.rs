//! Type erasure for the explored saga and its children, so that the simulator is compiled once instead of per saga.

use super::record::Generation;
use super::registration::Registrations;
use super::world::{KEY, World};
use saga_engine::authoring::step_table::AnyStep;
use saga_engine::authoring::{SagaType, Start};
use saga_engine::encoding::Encoding;
use saga_engine::{
    Client, ClientError, Completion, Declarations, EngineBuilder, PreparedRun, StartOptions, UntypedAdoption,
    UntypedStart,
};
use saga_model::contract::{Breaker, Limit};
use saga_model::decide::RetryDefaults;
use saga_model::definition::Definition;
use saga_model::journal::{Delay, RunContext};
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_operator::Operator;
use saga_store::{MemoryStore, Store};
use std::sync::Arc;
use std::time::Duration;

pub(crate) type Wrap<'a> = &'a dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>;

/// A step that another system has executed: its name, its key, and its output if known.
pub(crate) type Evidence = (&'static str, String, Option<Payload>);

/// Returns the environment of a worker, or `None` if its execution is over.
pub(crate) type Environment<P> = Box<dyn Fn(&World) -> Option<Arc<P>> + Send + Sync>;

/// Builds the worker with the given number, and registers all sagas of the given generation on it.
type BuildWorker = Box<dyn Fn(u32, Generation, Arc<dyn Store>, &World, Wrap<'_>) -> EngineBuilder<()> + Send + Sync>;

/// Decodes the outcome of a run, as the saga's handle does.
type ReadOutcome = fn(Completion) -> Result<(), ClientError>;

pub(crate) type MakeStart = Box<dyn Fn() -> UntypedStart + Send + Sync>;

pub(crate) fn untyped<S: SagaType>(start: impl Fn() -> Start<S> + Send + Sync + 'static) -> MakeStart {
    Box::new(move || UntypedStart::of(start()).simulated())
}

/// The sagas of an exploration and their environment, with their types erased.
pub(crate) struct SagaSet {
    /// The sagas of new workers, starting with the explored one.
    pub(crate) declarations: Vec<Declarations>,
    /// The sagas of old workers. Empty if the test has no old version.
    pub(crate) old_declarations: Vec<Declarations>,
    /// The defaults that the test's `configure` sets.
    pub(crate) retries: RetryDefaults,
    pub(crate) build_worker: BuildWorker,
    pub(crate) make_start: MakeStart,
    /// The context of each start.
    pub(crate) context: RunContext,
    old_start: Option<MakeStart>,
    read_outcome: ReadOutcome,
}

impl SagaSet {
    /// The caller must first insert the explored saga at the front of `sagas.new`.
    pub(crate) fn new<P: Send + Sync + 'static>(
        make_start: MakeStart,
        read_outcome: ReadOutcome,
        environment: Environment<P>,
        mut sagas: Registrations<P>,
        old_start: Option<MakeStart>,
    ) -> SagaSet {
        sagas.keep_old_versions();
        let (declarations, retries) = sagas.new_declarations();
        let old_declarations = sagas.old_declarations();
        let build_worker: BuildWorker = Box::new(move |number, generation, store, world, wrap| {
            let builder = EngineBuilder::sharing(store, environment(world));
            match generation {
                Generation::Old => sagas.old_worker(builder).simulated(number, wrap),
                Generation::New => sagas.new_worker(builder).simulated(number, wrap),
            }
        });
        let context = RunContext::default();
        SagaSet { declarations, old_declarations, retries, build_worker, make_start, context, old_start, read_outcome }
    }

    fn options(&self, key: &str, delay: Option<Duration>) -> StartOptions {
        let key = Some(key.to_owned());
        let delay = delay.map(Delay::After);
        StartOptions { key, delay, context: self.context.clone(), ..StartOptions::default() }
    }

    pub(crate) fn definition(&self) -> &'static Definition {
        self.declarations[0].definition
    }

    pub(crate) fn limits(&self) -> impl Iterator<Item = Limit> {
        self.declarations.iter().flat_map(|saga| saga.limits.values().copied())
    }

    /// Returns the circuit breakers, by name.
    pub(crate) fn breakers(&self) -> Vec<Breaker> {
        let mut breakers = Vec::from_iter(self.declarations.iter().flat_map(|saga| saga.breakers.values().copied()));
        breakers.sort_by_key(|breaker| breaker.name);
        breakers.dedup();
        breakers
    }

    pub(crate) fn has_once(&self) -> bool {
        self.declarations.iter().any(|saga| !saga.once.is_empty())
    }

    /// Whether runs can compete for a limit, an `exclusive` key or a `once` key.
    pub(crate) fn is_contested(&self) -> bool {
        self.declarations.iter().any(|saga| saga.exclusive.is_some() || !saga.limits.is_empty()) || self.has_once()
    }

    /// Whether a worker could claim a related run or take a key in another run's commit.
    pub(crate) fn can_use_direct_claims(&self) -> bool {
        let is_candidate =
            |saga: &Declarations| saga.exclusive.is_some() || saga.definition.children().next().is_some();
        self.declarations.iter().chain(&self.old_declarations).any(is_candidate) || self.has_once()
    }

    /// Prepares the run with the old or the new version of the saga, depending on `generation`.
    pub(crate) fn prepare_run(
        &self,
        generation: Generation,
        now: Timestamp,
        delay: Option<Duration>,
    ) -> Result<PreparedRun, ClientError> {
        let start = match &self.old_start {
            Some(old_start) if generation == Generation::Old => old_start,
            _ => &self.make_start,
        };
        start().prepare(self.options(KEY, delay), &Encoding::default(), now)
    }

    /// Starts the new version under `key`, through the client.
    pub(crate) async fn start(
        &self,
        client: &Client,
        key: &str,
        delay: Option<Duration>,
    ) -> Result<RunId, ClientError> {
        Ok(client.clone().untyped_start((self.make_start)(), self.options(key, delay)).await?.run)
    }

    /// Returns the state that the explored run has published with `publish_state`. Fails if awaiting its handle fails.
    pub(crate) async fn read(&self, client: &Client) -> Result<Option<serde_json::Value>, ClientError> {
        let Some(handle) = client.untyped_find(self.definition(), "", KEY).await? else { return Ok(None) };
        // The zero timeout reads the outcome only if it is already there.
        if let Ok(ended) = tokio::time::timeout(Duration::ZERO, handle.completion_or_review()).await
            && let Ok(completion) = ended?
        {
            (self.read_outcome)(completion)?;
        }
        Ok(handle.published_state().await?.map(|state| state.read()).transpose()?)
    }

    /// Adopts the run with this evidence. Returns whether the engine accepted the adoption.
    pub(crate) async fn adopt(&self, world: &World, evidence: Vec<Evidence>, by: &Operator) -> bool {
        // This engine only supplies the saga definitions. The adopted run is written to the operator's store.
        let builder = (self.build_worker)(0, Generation::New, Arc::new(MemoryStore::new()), world, &|step| step);
        let Ok(engine) = builder.start().await else { return false };
        let mut adoption = UntypedAdoption::new((self.make_start)(), self.options(KEY, None));
        for (step, key, output) in evidence {
            adoption = adoption.with(step, Ok(output), key, "simulated".to_owned());
        }
        matches!(adoption.by(engine.untyped(), by, "simulated").await, Ok(Ok(_)))
    }
}
