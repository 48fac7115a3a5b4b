//! Registers sagas together with their descendants, and completes the registry when the engine starts.

use super::EngineBuilder;
use crate::authoring::RunsOn;
use crate::engine::build_error::BuildError;
use crate::runtime::overrides::Rejected;
use crate::runtime::registry::RegisteredSaga;
#[cfg(feature = "testing")]
use crate::runtime::snapshot::Snapshot;
use crate::storage::new_run::row_of;
use saga_store::DefinitionRow;

/// The builder of an engine, a simulation or a lock file, with the environment `P`.
///
/// A library's `fn register<P: Provides<Bank>, B: Registrar<P>>(builder: B) -> B` serves all three.
pub trait Registrar<P: Send + Sync + 'static>: Sized {
    /// Applies `configure` to the engine's builder. A simulation applies it to that of each worker.
    fn configure(self, configure: impl Fn(EngineBuilder<P>) -> EngineBuilder<P> + Send + Sync + 'static) -> Self;

    /// See [`EngineBuilder::saga`].
    fn saga<S: RunsOn<P>>(self) -> Self {
        self.configure(EngineBuilder::saga::<S>)
    }

    /// See [`EngineBuilder::saga_with_children`].
    fn saga_with_children<S: RunsOn<P> + ChildrenRunOn<P>>(self) -> Self {
        self.configure(EngineBuilder::saga_with_children::<S>)
    }
}

impl<P: Send + Sync + 'static> Registrar<P> for EngineBuilder<P> {
    fn configure(self, configure: impl Fn(Self) -> Self + Send + Sync + 'static) -> Self {
        configure(self)
    }
}

/// A saga or part whose descendants can all run on an engine with environment `P`. Implemented by the macros.
#[diagnostic::on_unimplemented(message = "`{Self}` is not a saga", label = "declare it with `#[saga(..)]`")]
pub trait ChildrenRunOn<P> {
    /// Adds the children and detached sagas, including those of parts.
    #[doc(hidden)]
    fn add_children(_builder: &mut EngineBuilder<P>) {}
}

impl<P: Send + Sync + 'static> EngineBuilder<P> {
    /// Registers a saga, the children and detached sagas that it or its parts start, and all their descendants.
    /// Compiles only if the environment provides what all their steps need.
    ///
    /// A descendant is skipped if you register a later version that `continues` it. An earlier version that no
    /// registered saga starts is not included, so register it yourself while it has open runs.
    pub fn saga_with_children<S: RunsOn<P> + ChildrenRunOn<P>>(mut self) -> Self {
        S::add_children(&mut self);
        self.saga::<S>()
    }
}

impl<P> EngineBuilder<P> {
    /// Used by generated code.
    #[doc(hidden)]
    pub fn add_descendant<S: RunsOn<P> + ChildrenRunOn<P>>(&mut self) {
        let saga = RegisteredSaga::of::<S, P>(self.environment.as_ref());
        // This also skips another Rust type with the same name, version and fingerprint. `check_names` reports it.
        if self.descendants.iter().all(|known| known.row != saga.row) {
            self.descendants.push(saga);
            S::add_children(self);
        }
    }

    pub(super) fn add(&mut self, saga: RegisteredSaga) {
        let definition = saga.definition;
        let path = saga.identity.path();
        if let Some(other) = self.registry.add(saga) {
            self.duplicate = Some((definition, [other.path(), path]));
        }
    }
}

impl EngineBuilder<()> {
    /// Adds the descendants and applies the overrides. Doing it last makes the order of the user's calls irrelevant.
    pub(super) fn resolved(mut self) -> Self {
        self.register_descendants();
        let overrides = std::mem::take(&mut self.overrides);
        match overrides.check(&self.registry) {
            Ok(()) => overrides.apply(&mut self.registry),
            Err(rejected) => self.rejected = Some(rejected),
        }
        self
    }

    /// Applies the checks of the registered sagas that need no store.
    pub(super) fn check_registry(&mut self) -> Result<(), BuildError> {
        if let Some((saga, paths)) = self.duplicate {
            return Err(BuildError::registered_twice(saga.name, saga.version, paths));
        }
        self.registry.check_names()?;
        if let Some((parent, child)) = self.registry.missing_child() {
            return Err(BuildError::child_missing(&self.registry, parent, child));
        }
        if let Some((parent, child, why)) = self.registry.unfit_child() {
            return Err(BuildError::ChildUnfit { parent: parent.name, child: child.name, version: child.version, why });
        }
        if let Some(Rejected { kind, target, reason }) = self.rejected.take() {
            return Err(BuildError::InvalidOverride { kind, target, reason });
        }
        Ok(())
    }

    pub(super) fn register_descendants(&mut self) {
        // Register only the descendants that a registered saga starts. Each one that is added may start further ones.
        let mut unserved = std::mem::take(&mut self.descendants);
        unserved.retain(|saga| self.registry.get(&saga.row).is_none());
        while let Some(index) = unserved.iter().position(|saga| self.starts(&saga.row)) {
            self.add(unserved.remove(index));
        }
    }

    fn starts(&self, saga: &DefinitionRow) -> bool {
        let mut children = self.registry.sagas.values().flat_map(|parent| parent.definition.children());
        children.any(|child| row_of(child) == *saga)
    }
}

#[cfg(any(feature = "testing", feature = "simulate"))]
#[doc(hidden)]
impl<P: Send + Sync + 'static> EngineBuilder<P> {
    /// Returns a builder without an environment. It can describe its sagas, but not run them.
    pub fn unbound() -> Self {
        EngineBuilder::new(std::sync::Arc::new(saga_store::MemoryStore::new()), None)
    }

    /// Registers the sagas that a part starts, and their descendants.
    pub fn children_of_part<T: crate::authoring::Part + ChildrenRunOn<P>>(mut self) -> Self {
        T::add_children(&mut self);
        for row in crate::authoring::definition_of_part::<T>().children().map(row_of) {
            if let Some(child) = self.descendants.iter().find(|saga| saga.row == row) {
                self.add(child.clone());
            }
        }
        self
    }

    /// Returns a snapshot for each version whose runs the engine would execute.
    #[cfg(feature = "testing")]
    pub fn snapshots(self) -> Result<Vec<Snapshot>, BuildError> {
        let mut builder = self.without_environment().resolved();
        builder.check_registry()?;
        Ok(builder.registry.sorted().map(Snapshot::of_saga).collect())
    }
}
