//! The saga, its children and their steps, with their types hidden: the simulator is compiled once, and not again for each saga.

use super::declarations::{ClientFuture, Declarations};
use super::record::Generation;
use super::world::{KEY, World};
use crate::definition::Definition;
use crate::engine::seal::Seal;
use crate::engine::{Beginning, Client, ClientError, Engine, EngineBuilder, StartOptions, StartRun};
use crate::journal::Delay;
use crate::operator::Operator;
use crate::payload::Payload;
use crate::run::{RunId, Timestamp};
use crate::saga::table::AnyStep;
use crate::saga::{RunsOn, SagaType, Start};
use crate::store::{MemoryStore, Store};
use std::sync::Arc;
use std::time::Duration;

/// Wraps a step, for example in a fault injector.
pub(crate) type Wrap<'a> = &'a dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>;

/// A step that another system has sent: its name, its key, and its output if that is known.
pub(crate) type Evidence = (&'static str, String, Option<Payload>);

/// Whoever takes part in a play.
pub(crate) trait Cast: Send + Sync {
    /// The machine of the saga.
    fn definition(&self) -> &'static Definition;
    /// The sagas of new workers, the explored one first.
    fn declarations(&self) -> &[Declarations];
    /// The sagas of old workers; none if the test names no old version.
    fn old_declarations(&self) -> &[Declarations];
    /// A worker that can run all of it.
    fn worker(
        &self,
        number: u32,
        generation: Generation,
        store: Arc<dyn Store>,
        world: &World,
        wrap: Wrap<'_>,
    ) -> EngineBuilder<()>;
    /// Declares a schedule of the saga.
    #[cfg(feature = "schedules")]
    fn schedule(&self, client: &Client, cron: crate::schedule::Cron) -> crate::engine::schedules::NewSchedule;

    /// The run, as a program of this generation creates it.
    fn beginning(
        &self,
        generation: Generation,
        now: Timestamp,
        delay: Option<Duration>,
    ) -> Result<Beginning, ClientError>;
    /// Starts the new version under this key, as a program does.
    fn start<'a>(&self, client: &'a Client, key: &str, delay: Option<Duration>) -> ClientFuture<'a, RunId>;
    /// What a program reads through the handle of the explored run: its shown state. Fails if the handle cannot be
    /// awaited.
    fn read<'a>(&self, client: &'a Client) -> ClientFuture<'a, Option<serde_json::Value>>;
    /// Adopts the run with this evidence. Returns whether that was accepted.
    fn adopt<'a>(&'a self, world: &World, evidence: Vec<Evidence>, by: &'a Operator) -> ClientFuture<'a, bool>;
}

/// A saga that workers register.
pub(crate) struct Member<P> {
    register: fn(EngineBuilder<P>) -> EngineBuilder<P>,
    declarations: Declarations,
}

impl<P: Send + Sync + 'static> Member<P> {
    pub(crate) fn of<S: RunsOn<P>>() -> Member<P> {
        Member { register: EngineBuilder::saga::<S>, declarations: Declarations::of::<S, P>() }
    }

    fn name(&self) -> &'static str {
        self.declarations.definition.name
    }
}

/// Prepares the start of a saga whose type is hidden.
pub(crate) type Begin = Box<dyn Fn(Timestamp, Option<Duration>) -> Result<Beginning, ClientError> + Send + Sync>;

pub(crate) fn beginning<S: SagaType>(
    start: Start<S>,
    now: Timestamp,
    delay: Option<Duration>,
) -> Result<Beginning, ClientError> {
    let options = StartOptions { key: Some(KEY.to_owned()), tenant: None, delay: delay.map(Delay::After) };
    StartRun::prepare(start, options, &Seal::default(), now)
}

/// The sagas that a test names besides the explored one.
pub(crate) struct Others<P> {
    pub(crate) children: Vec<Member<P>>,
    /// The old versions of the saga and of its children.
    pub(crate) old: Vec<Member<P>>,
    pub(crate) old_start: Option<Begin>,
}

impl<P> Default for Others<P> {
    fn default() -> Self {
        Others { children: Vec::new(), old: Vec::new(), old_start: None }
    }
}

/// The sagas of one generation of workers.
struct Roster<P> {
    register: Vec<fn(EngineBuilder<P>) -> EngineBuilder<P>>,
    declarations: Vec<Declarations>,
}

impl<P> Roster<P> {
    fn of<'a>(members: impl Iterator<Item = &'a Member<P>>) -> Roster<P>
    where
        P: 'a,
    {
        let (register, declarations) = members.map(|member| (member.register, member.declarations.clone())).unzip();
        Roster { register, declarations }
    }
}

/// A saga in its environment.
pub(crate) struct Troupe<S, P> {
    start: Box<dyn Fn() -> Start<S> + Send + Sync>,
    environment: Box<dyn Fn(&World) -> P + Send + Sync>,
    new: Roster<P>,
    old: Roster<P>,
    old_start: Option<Begin>,
}

impl<S: RunsOn<P>, P: Send + Sync + 'static> Troupe<S, P> {
    pub(crate) fn new(
        start: Box<dyn Fn() -> Start<S> + Send + Sync>,
        environment: Box<dyn Fn(&World) -> P + Send + Sync>,
        others: Others<P>,
    ) -> Troupe<S, P> {
        let Others { mut children, old, old_start } = others;
        children.insert(0, Member::of::<S>());
        let new = children;
        // As in a real deploy, new workers keep the old versions that they do not continue.
        let is_replaced = |old: &&Member<P>| {
            new.iter().any(|new| new.declarations.runs(old.name(), old.declarations.definition.version))
        };
        let is_unchanged = |new: &&Member<P>| !old.is_empty() && old.iter().all(|old| old.name() != new.name());
        Troupe {
            new: Roster::of(new.iter().chain(old.iter().filter(|old| !is_replaced(old)))),
            old: Roster::of(old.iter().chain(new.iter().filter(is_unchanged))),
            start,
            environment,
            old_start,
        }
    }

    fn builder(&self, generation: Generation, store: Arc<dyn Store>, world: &World) -> EngineBuilder<P> {
        let roster = if generation == Generation::Old { &self.old } else { &self.new };
        roster.register.iter().fold(Engine::builder(store, (self.environment)(world)), |builder, saga| saga(builder))
    }
}

impl<S: RunsOn<P> + SagaType, P: Send + Sync + 'static> Cast for Troupe<S, P> {
    fn definition(&self) -> &'static Definition {
        const { &S::DEFINITION }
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
    fn schedule(&self, client: &Client, cron: crate::schedule::Cron) -> crate::engine::schedules::NewSchedule {
        client.schedule(KEY, cron, (self.start)())
    }

    fn beginning(
        &self,
        generation: Generation,
        now: Timestamp,
        delay: Option<Duration>,
    ) -> Result<Beginning, ClientError> {
        match &self.old_start {
            Some(old) if generation == Generation::Old => old(now, delay),
            _ => beginning((self.start)(), now, delay),
        }
    }

    fn start<'a>(&self, client: &'a Client, key: &str, delay: Option<Duration>) -> ClientFuture<'a, RunId> {
        let mut start = client.start((self.start)()).key(key);
        if let Some(delay) = delay {
            start = start.after(delay);
        }
        let started = start.into_future();
        Box::pin(async move { Ok(started.await?.run()) })
    }

    fn read<'a>(&self, client: &'a Client) -> ClientFuture<'a, Option<serde_json::Value>> {
        Box::pin(async move {
            let Some(handle) = client.find::<S>(KEY).await? else { return Ok(None) };
            if let Ok(Err(error)) = tokio::time::timeout(Duration::ZERO, handle.outcome_or_review()).await {
                return Err(error);
            }
            handle.last_state().await
        })
    }

    fn adopt<'a>(&'a self, world: &World, evidence: Vec<Evidence>, by: &'a Operator) -> ClientFuture<'a, bool> {
        // An adoption needs an engine only for its sagas: the run goes to the operator's store.
        let builder = self.builder(Generation::New, Arc::new(MemoryStore::new()), world).counted(0);
        Box::pin(async move {
            let Ok(engine) = builder.start().await else { return Ok(false) };
            let mut adoption = engine.adopt((self.start)()).key(KEY);
            for (step, key, output) in evidence {
                adoption = adoption.with(step, Ok(output), key, "simulated".to_owned());
            }
            Ok(adoption.by(by, "simulated").await?.is_ok())
        })
    }
}
