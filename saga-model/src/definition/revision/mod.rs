//! Revisions: the definitions that share a saga's name and version, but not its fingerprint.
//!
//! A release of a library changes the sagas that call its parts, and their old code no longer exists. A store or a lock
//! file therefore keeps a [`Revision`], with which later code finds out whether it can continue the open runs. It is
//! the counterpart of `continues`, which compares two bodies at compile time.

mod calls;
mod difference;

pub use difference::Difference;

use super::notes::SinceCalls;
use super::{Definition, markers};
use calls::{Call, CallGraph};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The versions of the parts, by name. A part that is not listed has version 1.
pub type PartVersions = BTreeMap<String, u32>;

/// The properties of a definition on which the journals of its runs depend. The serde names are stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Revision {
    calls: CallGraph,
    /// The number of `since` conditions. A later release of a part has more.
    pub since_conditions: usize,
    /// The versions of the parts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub parts: PartVersions,
}

impl Revision {
    /// Returns the revision of a saga or part.
    pub fn of(definition: &Definition, since: &SinceCalls) -> Revision {
        Revision {
            calls: CallGraph::of(definition),
            since_conditions: definition.nodes.iter().filter(|node| node.kind.is_mark(markers::SINCE)).count(),
            parts: since.part_versions(),
        }
    }

    /// Checks that this code makes the calls that the runs of `old` expect. Like `continues`, it assumes that every
    /// condition can go either way.
    pub fn can_continue(&self, old: &Revision) -> Result<(), Difference> {
        if let Some((part, version)) = old.newer_part(self) {
            return Err(Difference::older_part(part, version));
        }
        let is_raised = self.newer_part(old).is_some();
        let is_guarded = is_raised && self.since_conditions > old.since_conditions;
        if let Some(removed) = old.calls.first_missing_in(&self.calls) {
            let is_namesake = |call: &&Call| call.name().is_some() && call.name() == removed.name();
            return Err(match self.calls.iter().find(is_namesake) {
                Some(changed) => Difference::changed(removed, changed),
                None => Difference::removed(removed),
            });
        }
        if let Some(added) = self.calls.first_missing_in(&old.calls).filter(|_| !is_guarded) {
            return Err(Difference::added(added));
        }
        if let Some((after, call)) = old.calls.first_path_missing_in(&self.calls) {
            return Err(Difference::order(call, "no longer follows", after));
        }
        if is_guarded {
            return Ok(());
        }
        if let Some((after, call)) = self.calls.first_path_missing_in(&old.calls) {
            return Err(Difference::order(call, "can now follow", after));
        }
        if is_raised || self.since_conditions != old.since_conditions { Err(Difference::conditions()) } else { Ok(()) }
    }

    /// Returns whether this revision has a higher version of a part than `other`, and no lower one.
    pub fn is_later_than(&self, other: &Revision) -> bool {
        self.newer_part(other).is_some() && other.newer_part(self).is_none()
    }

    fn newer_part(&self, other: &Revision) -> Option<(&str, u32)> {
        let newer = self.parts.iter().find(|(part, version)| other.parts.get(*part) < Some(version));
        newer.map(|(part, version)| (part.as_str(), *version))
    }
}
