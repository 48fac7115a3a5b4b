//! The timeouts, retries, limits, breakers and owners with which an application replaces the declared ones.

mod checks;
mod earlier_timeouts;
mod interned;
mod rewrite;
mod target;

pub(crate) use earlier_timeouts::inherit_timeouts;
pub(crate) use target::{Rejected, Target};

use super::registry::{RegisteredSaga, Registry, asked};
use rewrite::Rewrite;
use saga_model::contract::{Breaker, Limit, StepContract, StepPolicy};
use saga_model::definition::Definition;
use std::collections::BTreeMap;
use std::sync::Arc;
use target::steps_of;

/// The overrides in the order of the builder's calls. A later value replaces an earlier one.
#[derive(Default)]
pub(crate) struct Overrides {
    pub(crate) steps: Vec<(Target, StepPolicy)>,
    pub(crate) limits: Vec<Limit>,
    pub(crate) breakers: Vec<Breaker>,
    /// The owners of sagas.
    pub(crate) sagas: Vec<(Target, String)>,
    /// The owners who are asked for signals.
    pub(crate) signals: Vec<(Target, String)>,
    /// The overrides that a simulation takes from the application's engine. That engine may have more sagas, so their
    /// targets are not checked.
    pub(crate) inherited: Option<Box<Overrides>>,
}

impl Overrides {
    fn is_empty(&self) -> bool {
        self.steps.is_empty()
            && self.limits.is_empty()
            && self.breakers.is_empty()
            && self.sagas.is_empty()
            && self.signals.is_empty()
    }

    fn policy_of(&self, step: &StepContract) -> StepPolicy {
        let matching = self.steps.iter().filter(|(target, _)| target.is_step(step));
        matching.fold(StepPolicy::default(), |policy, (_, later)| policy.followed_by(later))
    }

    fn limit_of(&self, saga: &RegisteredSaga, step: &StepContract) -> Option<Limit> {
        let limit = self.policy_of(step).limit.or_else(|| saga.steps.extras.get(step.name)?.limit)?;
        Some(self.limits.iter().copied().rfind(|other| other.name == limit.name).unwrap_or(limit))
    }

    fn breaker_of(&self, saga: &RegisteredSaga, step: &StepContract) -> Option<Breaker> {
        let breaker = self.policy_of(step).breaker.or_else(|| saga.steps.extras.get(step.name)?.breaker)?;
        Some(self.breakers.iter().copied().rfind(|other| other.name == breaker.name).unwrap_or(breaker))
    }

    fn contract_of(&self, step: &StepContract) -> StepContract {
        let policy = self.policy_of(step);
        // `check` has accepted the policy for every step that runs. A parent may still refer to a replaced version.
        let tuned = policy.apply(step).unwrap_or(*step);
        StepContract { owner: policy.owner.as_deref().map(intern).or(step.owner), ..tuned }
    }

    /// Applies overrides that [`Overrides::check`] has accepted.
    pub(crate) fn apply(&self, registry: &mut Registry) {
        if let Some(inherited) = &self.inherited {
            inherited.apply(registry);
        }
        if self.is_empty() {
            return;
        }
        let mut owners = BTreeMap::new();
        for (target, owner) in &self.sagas {
            let sagas = registry.sorted().filter(|saga| target.is(saga.definition.name, saga.identity.path()));
            owners.extend(sagas.map(|saga| (saga.definition.name, intern(owner))));
        }
        let owner = |saga: &Definition| owners.get(saga.name).copied().unwrap_or(saga.owner);
        for saga in registry.sagas.values_mut().map(Arc::make_mut) {
            self.apply_limits_and_breakers(saga);
            self.apply_signal_owners(saga);
            saga.has_configured_owner = owners.contains_key(saga.definition.name);
            Rewrite { contract: &|step| self.contract_of(step), owner: &owner }.saga(saga);
        }
    }

    fn apply_limits_and_breakers(&self, saga: &mut RegisteredSaga) {
        for step in steps_of(saga.definition) {
            if let Some(breaker) = self.breaker_of(saga, step) {
                saga.steps.extras.entry(step.name).or_default().breaker = Some(breaker);
            }
            if let Some(limit) = self.limit_of(saga, step) {
                let extras = saga.steps.extras.entry(step.name).or_default();
                // The `limit_key` belongs to the declared limit. It must not divide another one.
                let is_same = extras.limit.is_some_and(|declared| declared.name == limit.name);
                if !is_same {
                    extras.limit_key = None;
                }
                extras.limit = Some(limit);
            }
        }
        saga.limited = saga.steps.names_with(|extras| extras.limit.is_some());
    }

    /// Replaces the owner in each signal's `ask`. A signal that declares no `ask` does not get one.
    fn apply_signal_owners(&self, saga: &mut RegisteredSaga) {
        for signal in saga.signals.iter_mut().filter(|signal| signal.form.ask.is_some()) {
            let latest = self.signals.iter().rfind(|(target, _)| target.is(signal.name, signal.identity.path()));
            if let Some((_, owner)) = latest {
                signal.form.ask = Some(intern(owner));
            }
        }
        saga.asked = asked(&saga.signals);
    }
}

fn intern(owner: &str) -> &'static str {
    interned::OWNERS.intern(owner.to_owned())
}
