//! Tells a saga that has moved from an unrelated saga of the same name, by the Rust paths that workers store.

use super::{Definition, NodeKind};
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The Rust paths of a saga's code. They tell two sagas apart that have the same name, version and fingerprint.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The path of the saga.
    pub path: String,
    /// The paths of the environment types of its steps, and of those of its descendants.
    pub environments: BTreeSet<String>,
    /// The path of each step's environment type, by step name. Empty if an older version of this library stored it.
    #[serde(default)]
    pub steps: BTreeMap<String, String>,
    /// The paths from which the worker's sagas have moved.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub earlier_paths: BTreeSet<String>,
    /// Whether the saga is declared in a binary crate, which no other program can import.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_in_binary: bool,
}

impl Origin {
    /// Returns the origin of the saga at `path`.
    pub fn of(definition: &Definition, path: &str, is_in_binary: bool) -> Origin {
        let mut origin = Origin { path: path.to_owned(), is_in_binary, ..Origin::default() };
        origin.add_steps(definition, &mut BTreeSet::new());
        origin
    }

    fn add_steps(&mut self, saga: &Definition, visited: &mut BTreeSet<(&'static str, u32)>) {
        if !visited.insert((saga.name, saga.version)) {
            return;
        }
        for node in saga.nodes {
            if let NodeKind::Step(step) = node.kind
                && let Some(environment) = step.environment()
            {
                self.environments.insert(environment.to_owned());
                self.steps.entry(step.name.to_owned()).or_insert_with(|| environment.to_owned());
            }
        }
        saga.children().for_each(|child| self.add_steps(child, visited));
    }

    /// Returns whether the paths are equal, or one saga declares that it has moved from the path of the other.
    pub fn has_same_path(&self, other: &Origin) -> bool {
        self.path == other.path || self.earlier_paths.contains(&other.path) || other.earlier_paths.contains(&self.path)
    }

    /// A saga that has moved has another path. It still acts on the same environments, or on further ones in a later
    /// version, unless they moved with it.
    pub fn is_same_saga(&self, other: &Origin) -> bool {
        self.has_same_path(other) || self.has_related_environments(other)
    }

    /// Returns whether one saga acts on all the environments of the other, and each common step on the same one.
    pub fn has_related_environments(&self, other: &Origin) -> bool {
        (self.environments.is_subset(&other.environments) || self.environments.is_superset(&other.environments))
            && self.steps.iter().all(|(step, own)| other.steps.get(step).is_none_or(|theirs| own == theirs))
    }

    /// Keeps the other paths of a saga that has moved, so that a restart of an old worker does not lock new clients out.
    pub(super) fn inherit_paths(&mut self, stored: Origin) {
        if self.has_same_path(&stored) {
            let paths = stored.earlier_paths.into_iter().chain([stored.path]);
            self.earlier_paths.extend(paths.filter(|path| *path != self.path));
        }
    }

    /// Returns whether the two sagas must not be used on one store at the same time.
    ///
    /// Two binaries that include one module have the same paths, except for the crate's name. They are not refused.
    pub fn clashes_with(&self, other: &Origin) -> bool {
        let may_share_source =
            (self.is_in_binary || other.is_in_binary) && self.path_in_crate() == other.path_in_crate();
        !self.is_same_saga(other) && !may_share_source
    }

    fn path_in_crate(&self) -> Option<&str> {
        Some(self.path.split_once("::")?.1)
    }
}

/// A saga whose runs, next turns or schedules another saga of its name may get, although their environments differ.
///
/// A saga that has moved together with its environment looks the same, so the worker starts, and asks the owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuspectedNamesake {
    /// The path of the other saga.
    pub path: String,
    /// The time at which a worker found it.
    pub since: Timestamp,
}
