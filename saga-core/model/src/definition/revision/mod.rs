//! Revisions: the definitions that share a saga's name and version, but not its fingerprint.
//!
//! A release of a library changes the sagas that call its parts, and their old code no longer exists. A store or a lock
//! file therefore keeps a [`Revision`], with which later code finds out whether it can continue the open runs. It is
//! the counterpart of `continues`, which compares two bodies at compile time.
//!
//! A *part* is a `#[part]` function. A *guard* is a `since` condition, on the version of the saga or of a part.

mod calls;
mod difference;
mod guards;

pub use difference::Difference;

use super::Definition;
use super::notes::SinceCalls;
use calls::{Call, CallGraph};
use guards::Guard;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The versions of the parts, by name. A part that is not listed has version 1.
pub type PartVersions = BTreeMap<String, u32>;

/// The properties of a definition on which the journals of its runs depend. The serde names are stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Revision {
    calls: CallGraph,
    /// The number of `since` conditions that refer to the saga's version.
    saga_conditions: usize,
    /// The versions of the parts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub parts: PartVersions,
}

impl Revision {
    /// Returns the revision of a saga or part.
    pub fn of(definition: &Definition, since: &SinceCalls) -> Revision {
        Revision {
            calls: CallGraph::of(definition, &guards::of(since)),
            saga_conditions: guards::count_for_saga(since),
            parts: since.part_versions(),
        }
    }

    /// Checks that this code makes the calls that the runs of `old` expect, in this version of their saga. A condition
    /// other than `since` is assumed to go either way.
    pub fn can_continue(&self, old: &Revision, version: u32) -> Result<(), Difference> {
        self.compare(old, version, &old.parts)
    }

    /// Like `can_continue`, but also for the runs of the earlier parts that `old` continues. For the revisions of a
    /// part, pass no `version`: any saga may call it.
    pub fn can_replace(&self, old: &Revision, version: Option<u32>) -> Result<(), Difference> {
        let saga_versions = match version {
            Some(version) => BTreeSet::from([version]),
            None => self.distinct_saga_versions(old),
        };
        let part_changes = old.part_changes();
        for version in saga_versions {
            self.can_continue(old, version)?;
            // If a versioned part calls `since(cx, 3)`, `old` also continues the runs of version 2 of that part.
            for &(part, added_in) in &part_changes {
                let mut parts = old.parts.clone();
                parts.insert(part.to_owned(), added_in.saturating_sub(1));
                self.compare(old, version, &parts)?;
            }
        }
        Ok(())
    }

    /// Returns whether this revision continues the runs of `other`, and has a higher version of a part.
    pub fn is_later_than(&self, other: &Revision, version: u32) -> bool {
        self.newer_part(other).is_some() && self.can_continue(other, version).is_ok()
    }

    /// Returns whether `since` keeps every new run from a step that earlier runs call. For a part, pass no `version`.
    pub fn is_retired(&self, step: &str, version: Option<u32>) -> bool {
        let passes = |guard: &Guard| guard.passes(version.unwrap_or(u32::MAX), &self.parts);
        let has_step =
            |calls: &CallGraph| calls.iter().any(|call| matches!(call, Call::Step { name, .. } if name == step));
        has_step(&self.calls) && !has_step(&self.calls.resolved(passes))
    }

    /// Returns the highest saga version that a `since` asks for.
    pub fn highest_saga_condition(&self) -> Option<u32> {
        self.guards().filter(|guard| guard.part.is_none()).map(|guard| guard.version).max()
    }

    /// Returns the names of the steps.
    pub fn steps(&self) -> BTreeSet<&str> {
        self.calls.iter().filter(|call| matches!(call, Call::Step { .. })).filter_map(Call::name).collect()
    }

    /// Returns the names of the children and of the detached sagas.
    pub fn started_sagas(&self) -> BTreeSet<&str> {
        let starts = self.calls.iter().filter(|call| matches!(call, Call::Child { .. } | Call::Detached(_)));
        starts.filter_map(Call::name).collect()
    }

    /// Returns a number that grows with each release of a part. `saga_start` computes it too.
    pub fn rank(&self) -> u64 {
        self.parts.values().copied().map(u64::from).sum()
    }

    /// Compares the calls of a run that started with these versions.
    fn compare(&self, old: &Revision, version: u32, parts: &PartVersions) -> Result<(), Difference> {
        if let Some((part, version)) = old.newer_part(self) {
            return Err(Difference::older_part(part, version));
        }
        // If a part gets its own `version`, a `since` inside it no longer refers to the saga's version.
        let has_fewer_saga_conditions = self.saga_conditions < old.saga_conditions;
        if has_fewer_saga_conditions && self.newer_part(old).is_some() {
            return Err(Difference::rescoped());
        }
        let passes = |guard: &Guard| guard.passes(version, parts);
        let before = old.calls.resolved(passes);
        let after = self.calls.resolved(passes);
        if let Some(removed) = before.first_missing_in(&after) {
            let is_namesake = |call: &&Call| call.name().is_some() && call.name() == removed.name();
            return Err(match after.iter().find(is_namesake) {
                Some(changed) => Difference::changed(removed, changed),
                None => Difference::removed(removed),
            });
        }
        if let Some(added) = after.first_missing_in(&before) {
            return Err(Difference::added(added));
        }
        if let Some((earlier, call)) = before.first_path_missing_in(&after) {
            return Err(Difference::order(call, "no longer follows", earlier));
        }
        if let Some((earlier, call)) = after.first_path_missing_in(&before) {
            return Err(Difference::order(call, "can now follow", earlier));
        }
        Ok(())
    }

    /// Returns version 1, and each saga version at which a guard of either revision changes its answer.
    fn distinct_saga_versions(&self, old: &Revision) -> BTreeSet<u32> {
        let mut versions = BTreeSet::from([1]);
        for guard in self.guards().chain(old.guards()) {
            if guard.part.is_none() {
                versions.insert(guard.version);
            }
        }
        versions
    }

    /// Returns the name and the version for each guard that refers to the version of a part.
    fn part_changes(&self) -> BTreeSet<(&str, u32)> {
        let mut changes = BTreeSet::new();
        for guard in self.guards() {
            if let Some(part) = &guard.part {
                changes.insert((part.as_str(), guard.version));
            }
        }
        changes
    }

    fn guards(&self) -> impl Iterator<Item = &Guard> {
        self.calls.iter().filter_map(|call| if let Call::Since(guard) = call { Some(guard) } else { None })
    }

    /// Returns the first part that `other` has in a lower version, or does not list, with its version here.
    fn newer_part(&self, other: &Revision) -> Option<(&str, u32)> {
        for (part, version) in &self.parts {
            if other.parts.get(part).is_none_or(|other_version| other_version < version) {
                return Some((part.as_str(), *version));
            }
        }
        None
    }
}
