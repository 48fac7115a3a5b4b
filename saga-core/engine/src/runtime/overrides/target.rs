//! Finds the steps, sagas and signals that an override refers to.

use saga_model::contract::StepContract;
use saga_model::definition::{Definition, NodeKind};
use std::collections::BTreeSet;

/// An override that the engine rejects.
#[derive(Debug)]
pub(crate) struct Rejected {
    pub(crate) kind: &'static str,
    pub(crate) target: String,
    pub(crate) reason: String,
}

/// A journal name or a Rust path.
pub(crate) struct Target(pub(crate) String);

/// Something that an override can refer to.
pub(super) struct Item {
    pub(super) name: &'static str,
    pub(super) path: String,
    /// The name of the saga that has it.
    pub(super) saga: &'static str,
}

pub(super) fn path_of(step: &StepContract) -> String {
    let (module, function) = step.function();
    format!("{module}::{function}")
}

/// Returns the steps of a saga and of its parts, without its children.
pub(super) fn steps_of(saga: &Definition) -> impl Iterator<Item = &'static StepContract> + use<> {
    saga.nodes.iter().filter_map(|node| if let NodeKind::Step(step) = node.kind { Some(step) } else { None })
}

impl Target {
    pub(crate) fn step(step: &StepContract) -> Target {
        Target(path_of(step))
    }

    pub(super) fn is(&self, name: &str, path: &str) -> bool {
        self.0 == name || self.0 == path
    }

    pub(super) fn is_step(&self, step: &StepContract) -> bool {
        self.is(step.name, &path_of(step))
    }

    pub(super) fn rejected(&self, kind: &'static str, reason: impl Into<String>) -> Rejected {
        Rejected { kind, target: self.0.clone(), reason: reason.into() }
    }

    /// Fails unless the target is exactly one of `items`. Namesakes in the versions of one saga count as one item.
    pub(super) fn check_among(&self, kind: &'static str, items: &[Item]) -> Result<(), Rejected> {
        let found: Vec<&Item> = items.iter().filter(|item| self.is(item.name, &item.path)).collect();
        if found.is_empty() {
            let is_path = self.0.contains("::");
            let known = list(items.iter().map(|item| if is_path { &*item.path } else { item.name }));
            return Err(self.rejected(kind, format!("the engine has no such {kind}\nnote: it has {known}")));
        }
        // The name is unambiguous if one saga, across its versions, has every path that matches.
        let has_path = |saga: &str, path: &str| found.iter().any(|item| item.saga == saga && item.path == path);
        let has_every_path = |saga: &str| found.iter().all(|item| has_path(saga, &item.path));
        if found.iter().any(|item| has_every_path(item.saga)) {
            return Ok(());
        }
        let paths = list(found.iter().map(|item| &*item.path));
        Err(self.rejected(kind, format!("the name is ambiguous\nhelp: use one of the paths {paths} as the name")))
    }
}

fn list<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names = Vec::from_iter(BTreeSet::from_iter(names));
    if names.is_empty() { "none".to_owned() } else { format!("`{}`", names.join("`, `")) }
}
