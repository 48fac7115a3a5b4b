//! The configuration of a simulation.

use super::context::Message;
use super::executed::Executed;
use super::fault_injector::Declared;
use super::invariants::base::End;
use super::names::definitions_of;
use super::network::http::mocks::Mocks;
use super::other_store::OtherStore;
use super::real_env_test::RealEnvTest;
use super::world::Form;
use saga_model::contract::StepContract;
use saga_model::definition::Definition;
use saga_model::journal::RunContext;
use saga_store::DefinitionRow;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

type Check = Box<dyn Fn(&End) -> bool + Send + Sync>;

/// The options that [`Explore`](crate::Explore) collects, apart from the sagas.
#[derive(Default)]
pub(crate) struct Setup {
    pub(crate) declared: Vec<(&'static StepContract, Declared)>,
    pub(crate) mocks: Mocks,
    /// Whether a fake writes records by ID on the happy path. Known only if adoption could be simulated otherwise.
    pub(crate) has_record_ids: bool,
    pub(crate) messages: Vec<Message>,
    pub(crate) checks: Vec<(String, Check)>,
    pub(crate) form: Option<Form>,
    pub(crate) starter: Starter,
    pub(crate) context: RunContext,
    /// `None` for the default of the schedule's version.
    pub(crate) lease: Option<Duration>,
    pub(crate) turns: u64,
    pub(crate) retries: saga_model::decide::RetryDefaults,
    /// The test's own settings, from which `retries` follows when the simulation is built.
    pub(crate) defaults: Option<saga_model::contract::Defaults>,
    pub(crate) default_retry: Option<saga_model::contract::Retry>,
    /// The size in bytes above which payloads go to the blob store. `None` if there is no blob store.
    pub(crate) blobs_above: Option<usize>,
    pub(crate) faults: usize,
    pub(crate) has_chosen_faults: bool,
    /// The most events in one schedule; `None` if events are off.
    pub(crate) events: Option<usize>,
    pub(crate) walks: u64,
    pub(crate) seed: u64,
    pub(crate) max_schedules: usize,
    pub(crate) only_walks: bool,
    pub(crate) records_trace: bool,
    pub(crate) has_restores: bool,
    pub(crate) has_sweeps: bool,
    pub(crate) allows_violation_reviews: bool,
    pub(crate) other_store: Option<OtherStore>,
    pub(crate) real_env: Option<RealEnvTest>,
    /// A part of the message with which the schedule without faults must fail, in a real environment.
    pub(crate) expected_failure: Option<String>,
    pub(crate) executed: Arc<Executed>,
    /// The serialized definitions of old and new workers. Cached, because serializing is as slow as an execution.
    pub(crate) described: [OnceLock<Vec<(DefinitionRow, String)>>; 2],
}

#[derive(Clone, Copy, Default)]
pub(crate) enum Starter {
    /// A worker starts the run, and keeps its lease.
    #[default]
    Worker,
    /// A program starts the run inside its own transaction, with an optional delay.
    Caller(Option<Duration>),
    /// A cron schedule fires twice.
    #[cfg(feature = "schedules")]
    Schedule(saga_model::schedule::Overlap),
}

impl Starter {
    pub(crate) fn is_program(self) -> bool {
        matches!(self, Starter::Worker | Starter::Caller(_))
    }
}

impl Setup {
    /// Returns the context of the explored run, unless its start could not have it.
    pub(crate) fn checked_context(&self) -> Result<RunContext, String> {
        if !self.starter.is_program() && !self.context.is_empty() {
            return Err("a schedule starts its runs without a context: remove `.context(..)`".to_owned());
        }
        self.context.validate().map(|()| self.context.clone())
    }

    /// Returns the output that the test declares for a step, or else for another version of it. A namesake in the
    /// family of the `explored` saga is not another version.
    pub(crate) fn declared_output(&self, step: &StepContract, explored: &'static Definition) -> Option<Declared> {
        let is_explored = |step: &StepContract| {
            definitions_of(explored)
                .into_values()
                .flat_map(Definition::steps)
                .any(|known| known.function() == step.function())
        };
        let mut named = self.declared.iter().rev().filter(|(other, _)| other.name == step.name);
        let exact = named.clone().find(|(other, _)| other.function() == step.function());
        let found = exact.or_else(|| named.find(|(other, _)| !(is_explored(step) && is_explored(other))));
        found.map(|(_, output)| output.clone())
    }
}
