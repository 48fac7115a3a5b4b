//! The sagas and overrides of the workers before and after a deploy.

use saga_engine::authoring::RunsOn;
use saga_engine::runtime::registry::definition_of;
use saga_engine::{Declarations, EngineBuilder};
use saga_model::decide::RetryDefaults;
use saga_model::definition::Definition;
use std::cmp::Reverse;
use std::collections::BTreeSet;

type Configure<P> = Box<dyn Fn(EngineBuilder<P>) -> EngineBuilder<P> + Send + Sync>;

/// A saga that the test names.
pub(crate) struct Registration<P> {
    register: fn(EngineBuilder<P>) -> EngineBuilder<P>,
    definition: &'static Definition,
    /// Whether new workers have this old version too.
    is_kept: bool,
}

impl<P: Send + Sync + 'static> Registration<P> {
    pub(crate) fn of<S: RunsOn<P>>() -> Registration<P> {
        Registration { register: EngineBuilder::saga::<S>, definition: definition_of::<S>(), is_kept: false }
    }

    fn matches(&self, saga: &Declarations) -> bool {
        self.definition.name == saga.definition.name && self.definition.version == saga.definition.version
    }
}

pub(crate) struct Registrations<P> {
    /// The explored saga, and then its children.
    pub(crate) new: Vec<Registration<P>>,
    /// The old versions of the saga and of its children.
    pub(crate) old: Vec<Registration<P>>,
    pub(crate) configured: Vec<Configure<P>>,
}

impl<P> Default for Registrations<P> {
    fn default() -> Self {
        Registrations { new: Vec::new(), old: Vec::new(), configured: Vec::new() }
    }
}

impl<P: Send + Sync + 'static> Registrations<P> {
    /// As in a real deploy, new workers also register each old version, unless a new saga can execute its runs (same
    /// version, or `continues`).
    pub(crate) fn keep_old_versions(&mut self) {
        let (new, _) = self.new_worker(EngineBuilder::unbound()).declarations();
        for old in &mut self.old {
            old.is_kept = !new.iter().any(|new| new.runs(old.definition.name, old.definition.version));
        }
    }

    pub(crate) fn new_worker(&self, mut builder: EngineBuilder<P>) -> EngineBuilder<P> {
        for configure in &self.configured {
            builder = configure(builder);
        }
        let kept = self.old.iter().filter(|old| old.is_kept);
        for saga in self.new.iter().chain(kept) {
            builder = (saga.register)(builder);
        }
        builder
    }

    /// Configures a worker like a new one, and then replaces each saga that has an old version with that version.
    pub(crate) fn old_worker(&self, builder: EngineBuilder<P>) -> EngineBuilder<()> {
        let mut builder = self.new_worker(builder);
        for old in &self.old {
            builder = builder.without_saga(old.definition.name);
        }
        for old in &self.old {
            builder = (old.register)(builder);
        }
        builder.before_deploy()
    }

    /// Returns the sagas of new workers, starting with the explored one, and their default retry policies.
    pub(crate) fn new_declarations(&self) -> (Vec<Declarations>, RetryDefaults) {
        let (sagas, retries) = self.new_worker(EngineBuilder::unbound()).declarations();
        (self.related(sagas, &self.new), retries)
    }

    pub(crate) fn old_declarations(&self) -> Vec<Declarations> {
        if self.old.is_empty() {
            return Vec::new();
        }
        let (sagas, _) = self.old_worker(EngineBuilder::unbound()).declarations();
        self.related(sagas, &self.old)
    }

    /// Keeps the sagas that the test names and their descendants, with `first` at the front. An application's
    /// configuration also registers others, whose limits and signals are irrelevant.
    fn related(&self, mut sagas: Vec<Declarations>, first: &[Registration<P>]) -> Vec<Declarations> {
        let mut names = BTreeSet::new();
        let mut pending: Vec<&str> = self.new.iter().chain(&self.old).map(|saga| saga.definition.name).collect();
        while let Some(name) = pending.pop() {
            if names.insert(name) {
                let versions = sagas.iter().filter(|saga| saga.definition.name == name);
                pending.extend(versions.flat_map(|saga| saga.definition.children()).map(|child| child.name));
            }
        }
        sagas.retain(|saga| names.contains(saga.definition.name));
        let position = |saga: &Declarations| first.iter().position(|named| named.matches(saga)).unwrap_or(usize::MAX);
        sagas.sort_by_key(|saga| (position(saga), Reverse(saga.definition.version)));
        sagas
    }
}
