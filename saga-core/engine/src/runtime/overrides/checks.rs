//! Checks overrides against the registered sagas, before they are applied.

use super::Overrides;
use super::target::{Item, Rejected, Target, path_of, steps_of};
use crate::runtime::registry::{RegisteredSaga, Registry};
use saga_model::contract::StepContract;
use saga_model::definition::{Definition, NodeKind};
use saga_store::limits;

impl Overrides {
    pub(crate) fn check(&self, registry: &Registry) -> Result<(), Rejected> {
        if self.is_empty() {
            return Ok(());
        }
        self.check_policies(registry)?;
        self.check_owners(registry)?;
        self.check_limits_and_breakers(registry)?;
        for saga in registry.sorted() {
            self.check_steps(registry, saga.definition, &mut vec![], saga.definition)?;
        }
        Ok(())
    }

    /// Checks that each policy refers to one step, and suits every registered version of that step.
    fn check_policies(&self, registry: &Registry) -> Result<(), Rejected> {
        let steps = items(registry, |saga| steps_of(saga.definition).map(|step| (step.name, path_of(step))).collect());
        for (target, policy) in &self.steps {
            target.check_among("step", &steps)?;
            let all = registry.sorted().flat_map(|saga| steps_of(saga.definition));
            let versions: Vec<_> = all.filter(|step| target.is_step(step)).collect();
            policy.check_applies(&versions).map_err(|reason| target.rejected("step", reason))?;
            if let Some(owner) = &policy.owner {
                check_owner("step", target, owner)?;
            }
        }
        Ok(())
    }

    /// Checks the owners of sagas and of signals.
    fn check_owners(&self, registry: &Registry) -> Result<(), Rejected> {
        let sagas = items(registry, |saga| vec![(saga.definition.name, saga.identity.path().to_owned())]);
        let signals = items(registry, |saga| {
            saga.asked.iter().map(|signal| (signal.name, signal.identity.path().to_owned())).collect()
        });
        for (kind, owners, known) in [("saga", &self.sagas, sagas), ("signal with `ask`", &self.signals, signals)] {
            for (target, owner) in owners {
                target.check_among(kind, &known)?;
                check_owner(kind, target, owner)?;
            }
        }
        Ok(())
    }

    fn check_limits_and_breakers(&self, registry: &Registry) -> Result<(), Rejected> {
        let used_limits = items(registry, |saga| {
            let limits = steps_of(saga.definition).filter_map(|step| self.limit_of(saga, step));
            limits.map(|limit| (limit.name, limit.name.to_owned())).collect()
        });
        let used_breakers = items(registry, |saga| {
            let breakers = steps_of(saga.definition).filter_map(|step| self.breaker_of(saga, step));
            breakers.map(|breaker| (breaker.name, breaker.name.to_owned())).collect()
        });
        for limit in &self.limits {
            check_replacement("limit", limit.name, limit.flaw(), &used_limits)?;
        }
        for breaker in &self.breakers {
            check_replacement("breaker", breaker.name, breaker.flaw(), &used_breakers)?;
        }
        Ok(())
    }

    /// Checks the steps of `member` and its descendants, which the deadline of `root` can undo.
    fn check_steps(
        &self,
        registry: &Registry,
        root: &Definition,
        visited: &mut Vec<(&'static str, u32)>,
        member: &Definition,
    ) -> Result<(), Rejected> {
        if visited.contains(&(member.name, member.version)) {
            return Ok(());
        }
        visited.push((member.name, member.version));
        for step in steps_of(member).filter(|step| self.steps.iter().any(|(target, _)| target.is_step(step))) {
            let checked = self.policy_of(step).apply(step).and_then(|tuned| check_times(root, step, tuned));
            checked.map_err(|reason| Target::step(step).rejected("step", reason))?;
        }
        // The deadline of `root` does not undo a detached child. `Definition::step` returns `None` for those.
        for child in member.children().filter(|child| member.step(child.name).is_some()) {
            let executed = registry.serving(child).map_or(child, |saga| saga.definition);
            self.check_steps(registry, root, visited, executed)?;
        }
        Ok(())
    }
}

/// Collects the names and paths that `find` returns for each registered saga. A target must match one of them.
fn items(registry: &Registry, find: impl Fn(&RegisteredSaga) -> Vec<(&'static str, String)>) -> Vec<Item> {
    let mut items = Vec::new();
    for saga in registry.sorted() {
        for (name, path) in find(saga) {
            items.push(Item { name, path, saga: saga.definition.name });
        }
    }
    items
}

/// Fails if no step uses the limit or breaker `name`, or if its new values have a `flaw`.
fn check_replacement(
    kind: &'static str,
    name: &str,
    flaw: Option<impl Into<String>>,
    used: &[Item],
) -> Result<(), Rejected> {
    let target = Target(name.to_owned());
    target.check_among(kind, used)?;
    match flaw {
        Some(flaw) => Err(target.rejected(kind, flaw)),
        None => Ok(()),
    }
}

/// Relates a step's new times to a saga's deadline. Logs the cases for which an attribute gets a warning.
fn check_times(saga: &Definition, declared: &StepContract, tuned: StepContract) -> Result<(), String> {
    let StepContract { name: step, timeout, retry, within, .. } = tuned;
    if timeout > declared.timeout {
        if saga.may_undo_too_late(&NodeKind::Step(super::interned::CONTRACTS.intern(tuned))) {
            let until = tuned.undone_within().unwrap_or_default();
            let longest = until.saturating_sub(saga.deadline.unwrap_or(until)).max(declared.timeout);
            return Err(format!(
                "it can be undone only for {until:?} (`expires_after`), and with a `timeout` of {timeout:?}, the `deadline` of \
                 `{}` may start the undo too late\nhelp: use a `timeout` of at most {longest:?}",
                saga.name
            ));
        }
        if saga.deadline.is_some_and(|deadline| timeout >= deadline) {
            warn!(saga = saga.name, step, "with the configured timeout, one attempt may outlast the saga's deadline");
        }
    }
    let has_changed = (retry, within) != (declared.retry, declared.within);
    let first_retry_is_too_late = retry.times > 1 && within.is_some_and(|within| retry.base >= within);
    if has_changed && first_retry_is_too_late {
        warn!(saga = saga.name, step, "the first retry delay leaves no time for a retry within the total timeout");
    }
    Ok(())
}

fn check_owner(kind: &'static str, target: &Target, owner: &str) -> Result<(), Rejected> {
    let text = if owner.trim().is_empty() { "" } else { owner };
    limits::name("an owner", text).map_err(|refused| target.rejected(kind, refused.to_string()))
}
