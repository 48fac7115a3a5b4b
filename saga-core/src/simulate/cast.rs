//! The saga, its children and their steps, with their types hidden: the simulator is compiled once, and not again for each saga.

use super::world::{KEY, World};
use crate::definition::Definition;
use crate::engine::seal::Seal;
use crate::engine::{Beginning, ClientError, Engine, EngineBuilder, StartOptions, StartRun};
use crate::journal::Delay;
use crate::run::Timestamp;
use crate::saga::table::AnyStep;
use crate::saga::{RunsOn, SagaType, Start};
use crate::store::Store;
use std::sync::Arc;
use std::time::Duration;

/// Wraps a step, for example in a fault injector.
pub(crate) type Wrap<'a> = &'a dyn Fn(Arc<dyn AnyStep<()>>) -> Arc<dyn AnyStep<()>>;

/// Whoever takes part in a play.
pub(crate) trait Cast: Send + Sync {
    /// The machine of the saga.
    fn definition(&self) -> &'static Definition;
    /// A worker that can run all of it.
    fn worker(&self, number: u32, store: Arc<dyn Store>, world: &World, wrap: Wrap<'_>) -> EngineBuilder<()>;
    /// Declares a schedule of the saga.
    #[cfg(feature = "schedules")]
    fn schedule(
        &self,
        client: &crate::engine::Client,
        cron: crate::schedule::Cron,
    ) -> crate::engine::schedules::NewSchedule;

    /// The run, as it is to be created.
    fn beginning(&self, now: Timestamp, delay: Option<Duration>) -> Result<Beginning, ClientError>;
}

/// A saga in its environment.
pub(crate) struct Troupe<S, P> {
    pub(crate) start: Box<dyn Fn() -> Start<S> + Send + Sync>,
    pub(crate) environment: Box<dyn Fn(&World) -> P + Send + Sync>,
    pub(crate) children: Vec<fn(EngineBuilder<P>) -> EngineBuilder<P>>,
}

impl<S: RunsOn<P> + SagaType, P: Send + Sync + 'static> Cast for Troupe<S, P> {
    fn definition(&self) -> &'static Definition {
        const { &S::DEFINITION }
    }

    fn worker(&self, number: u32, store: Arc<dyn Store>, world: &World, wrap: Wrap<'_>) -> EngineBuilder<()> {
        let builder = Engine::builder(store, (self.environment)(world)).saga::<S>();
        self.children.iter().fold(builder, |builder, child| child(builder)).simulated(number, wrap)
    }

    #[cfg(feature = "schedules")]
    fn schedule(
        &self,
        client: &crate::engine::Client,
        cron: crate::schedule::Cron,
    ) -> crate::engine::schedules::NewSchedule {
        client.schedule(KEY, cron, (self.start)())
    }

    fn beginning(&self, now: Timestamp, delay: Option<Duration>) -> Result<Beginning, ClientError> {
        let options = StartOptions { key: Some(KEY.to_owned()), tenant: None, delay: delay.map(Delay::After) };
        StartRun::prepare((self.start)(), options, &Seal::default(), now)
    }
}
