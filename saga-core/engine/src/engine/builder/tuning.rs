//! The builder's methods that override declared timeouts, retries, limits, breakers and owners.

use super::EngineBuilder;
use crate::authoring::{SagaType, Signal, Step};
use crate::runtime::overrides::Target;
use saga_model::contract::{Breaker, Limit, StepPolicy};
use std::any::type_name;

/// # Overrides
///
/// These methods replace declared settings, such as a library's. Call them before or after registering the sagas. A
/// later value replaces an earlier one. [`EngineBuilder::start`] fails if an override is invalid or matches nothing.
///
/// Overrides apply to open runs too, and need no new saga version. Give all engines of a store the same ones.
///
#[doc = include_str!("../../docs/overrides.md")]
impl<P> EngineBuilder<P> {
    /// Overrides a step in every saga that calls it: `.step_policy::<authorize>(|policy| policy.timeout(timeout))`.
    pub fn step_policy<S: Step>(mut self, policy: impl FnOnce(StepPolicy) -> StepPolicy) -> Self {
        self.overrides.steps.push((Target::step(&S::CONTRACT), policy(StepPolicy::default())));
        self
    }

    /// Like [`EngineBuilder::step_policy`], by the step's name in the journal. The step may be private.
    ///
    /// If different sagas have different steps of that name, pass the Rust path, such as `payments::reserve`.
    pub fn step_policy_named(mut self, step: impl Into<String>, policy: impl FnOnce(StepPolicy) -> StepPolicy) -> Self {
        self.overrides.steps.push((Target(step.into()), policy(StepPolicy::default())));
        self
    }

    /// Replaces the limit that has the same name, both its rate and its concurrency. For a name that you read from a
    /// file, write `Limit::named(name.leak())`.
    ///
    /// If an operator has changed the limit's size, that setting takes precedence over this one.
    pub fn limit(mut self, limit: Limit) -> Self {
        self.overrides.limits.push(limit);
        self
    }

    /// Replaces the circuit breaker that has the same name.
    pub fn breaker(mut self, breaker: Breaker) -> Self {
        self.overrides.breakers.push(breaker);
        self
    }

    /// Sets the owner of all versions of a saga. A step that declares an owner keeps it: see [`StepPolicy::owner`].
    pub fn owner<S: SagaType>(self, owner: impl Into<String>) -> Self {
        self.owner_named(type_name::<S>(), owner)
    }

    /// Like [`EngineBuilder::owner`], by the saga's name in the journal.
    pub fn owner_named(mut self, saga: impl Into<String>, owner: impl Into<String>) -> Self {
        self.overrides.sagas.push((Target(saga.into()), owner.into()));
        self
    }

    /// Sets the owner who is asked for a signal that declares `ask`.
    pub fn signal_owner<M: Signal>(self, owner: impl Into<String>) -> Self {
        self.signal_owner_named(type_name::<M>(), owner)
    }

    /// Like [`EngineBuilder::signal_owner`], by the signal's name in the journal, or its Rust path.
    pub fn signal_owner_named(mut self, signal: impl Into<String>, owner: impl Into<String>) -> Self {
        self.overrides.signals.push((Target(signal.into()), owner.into()));
        self
    }
}
