//! Shows the simulator the sagas of a builder as its engine would run them.

use super::EngineBuilder;
use crate::authoring::{Exclusive, KeyOf, Once};
use crate::runtime::body::Body;
use crate::runtime::random::Random;
use crate::runtime::registry::RegisteredSaga;
use crate::storage::new_run::row_of;
use saga_model::contract::{Breaker, Keep, Limit};
use saga_model::decide::RetryDefaults;
use saga_model::definition::{Definition, PartVersions, States};
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::Store;
use std::collections::BTreeMap;
use std::sync::Arc;

type BuildBody = fn(RunId, Payload) -> Body;

/// The definition of a registered saga, and the declarations that are not part of it.
#[derive(Debug, Clone)]
pub struct Declarations {
    /// The definition with the application's overrides.
    pub definition: &'static Definition,
    /// The earlier versions whose open runs this version takes over.
    pub continues: Vec<u32>,
    /// The versions of its parts.
    pub part_versions: PartVersions,
    /// The exclusive key.
    pub exclusive: Option<Exclusive>,
    /// The items of `keeps(..)`.
    pub keeps: &'static [Keep],
    /// The mapping to its state type, if it has one.
    pub states: Option<&'static States>,
    /// The steps whose output the saga never uses.
    pub unused_outputs: Vec<&'static str>,
    /// The business keys, by step name.
    pub once: BTreeMap<&'static str, Once>,
    /// The limits, by step name.
    pub limits: BTreeMap<&'static str, Limit>,
    /// The keys of those limits, by step name.
    pub limit_keys: BTreeMap<&'static str, KeyOf>,
    /// The circuit breakers, by step name.
    pub breakers: BTreeMap<&'static str, Breaker>,
    /// The largest amount that an operator can act on without a second person's approval, by step name.
    pub two_people_above: BTreeMap<&'static str, u64>,
    /// The signals that a person sends by answering a review.
    pub asked: Vec<&'static str>,
    /// Builds the body. `None` unless the saga has parts or branches.
    pub body_with_compounds: Option<BuildBody>,
}

impl Declarations {
    fn of(saga: &RegisteredSaga) -> Declarations {
        let steps = || saga.steps.extras.iter();
        Declarations {
            definition: saga.definition,
            continues: saga.earlier.iter().map(|(old, ..)| old.version).collect(),
            exclusive: if saga.inherits_exclusive { None } else { saga.exclusive },
            part_versions: saga.since.part_versions(),
            keeps: saga.keeps,
            states: saga.states,
            unused_outputs: saga.unused_outputs.clone(),
            once: steps().filter_map(|(step, extras)| Some((*step, extras.once?))).collect(),
            limits: steps().filter_map(|(step, extras)| Some((*step, extras.limit?))).collect(),
            limit_keys: steps().filter_map(|(step, extras)| Some((*step, extras.limit_key?))).collect(),
            breakers: saga.breakers().collect(),
            two_people_above: steps().filter_map(|(step, extras)| Some((*step, extras.two_people_above?))).collect(),
            asked: saga.asked.iter().map(|signal| signal.name).collect(),
            body_with_compounds: if saga.has_parts || saga.definition.has_branches() { Some(saga.build) } else { None },
        }
    }

    /// Whether a worker with this saga can execute runs of that name and version.
    pub fn runs(&self, saga: &str, version: u32) -> bool {
        if self.definition.name != saga {
            return false;
        }
        self.definition.version == version || self.continues.contains(&version)
    }
}

#[doc(hidden)]
impl<P: Send + Sync + 'static> EngineBuilder<P> {
    /// Creates the builder of a simulated worker, which may share its environment with others.
    pub fn sharing(store: Arc<dyn Store>, environment: Option<Arc<P>>) -> Self {
        EngineBuilder::new(store, environment)
    }

    /// Returns the registered sagas, and the default retry policies.
    pub fn declarations(self) -> (Vec<Declarations>, RetryDefaults) {
        let registry = self.without_environment().resolved().registry;
        let own = registry.sorted().filter(|saga| saga.row == row_of(saga.definition));
        (own.map(Declarations::of).collect(), registry.retries)
    }

    /// Replaces the version of the defaults and the default retry policies.
    pub fn with_retries(mut self, retries: RetryDefaults) -> Self {
        self.registry.retries = retries;
        self
    }

    /// Takes the defaults and the overrides of a builder with another environment.
    pub fn with_policies_of<Other>(mut self, other: EngineBuilder<Other>) -> Self {
        self.overrides.inherited = Some(Box::new(other.overrides));
        self.with_retries(other.registry.retries)
    }

    /// Sets whether a simulated worker derives IDs as a real one does.
    pub fn deriving_ids(mut self, is_enabled: bool) -> Self {
        if let Random::Deterministic { derives_ids, .. } = &mut self.random {
            *derives_ids = is_enabled;
        }
        self
    }

    /// Sets the upper half of the sequential IDs that a simulated worker generates.
    pub fn with_id_prefix(mut self, id_prefix: u64) -> Self {
        if let Random::Deterministic { prefix, .. } = &mut self.random {
            *prefix = id_prefix;
        }
        self
    }

    /// Removes all versions of a saga, so that a worker from before a deploy can register an earlier one.
    pub fn without_saga(mut self, name: &str) -> Self {
        self.registry.sagas.retain(|row, _| row.saga != name);
        self
    }

    /// Completes a worker from before a deploy, which lacks some of the steps that the overrides refer to.
    pub fn before_deploy(self) -> EngineBuilder<()> {
        let mut builder = self.without_environment();
        builder.register_descendants();
        std::mem::take(&mut builder.overrides).apply(&mut builder.registry);
        builder
    }
}
