//! The compile-time check that an engine's environment provides what its steps need.

/// An engine environment that provides an `E` to the steps that need one. Derive it with `#[derive(Environment)]`.
#[diagnostic::on_unimplemented(
    message = "the engine's environment `{Self}` does not provide `{E}`",
    label = "a step of this saga needs `{E}`",
    note = "add a field of type `{E}` to `{Self}` and `#[derive(typed_sagas::Environment)]`, or implement `Provides<{E}>` for it; if the field is an `Arc<{E}>`, the step takes `StepCx<Arc<{E}>>`; a simulation is given its environment with `.environment(..)`, and needs no store after `typed_sagas::testing::without_store!(YourEnvironment, YourStore)`",
    note = "if a field of `{Self}` is an environment that provides it, mark that field `#[environment(provides({E}))]`"
)]
pub trait Provides<E>: Send + Sync + 'static {
    /// Returns the part of the environment that has type `E`.
    fn provide(&self) -> &E;
}

/// An environment provides itself.
impl<E: Send + Sync + 'static> Provides<E> for E {
    fn provide(&self) -> &E {
        self
    }
}

/// How a step gets its environment `E` from an engine whose environment is `P`. Used by generated code.
pub trait FindsEnvironment<E, P> {
    /// Returns the step's environment.
    fn find(engine: &P) -> &E;
}

/// The lookup for a step that names an environment.
#[derive(Debug)]
pub enum ProvidedEnvironment {}

impl<E, P: Provides<E>> FindsEnvironment<E, P> for ProvidedEnvironment {
    fn find(engine: &P) -> &E {
        engine.provide()
    }
}

/// The lookup for a step that takes a plain `&StepCx`, and so runs in any engine.
#[derive(Debug)]
pub enum NoEnvironment {}

impl<P> FindsEnvironment<(), P> for NoEnvironment {
    fn find(_: &P) -> &() {
        &()
    }
}
