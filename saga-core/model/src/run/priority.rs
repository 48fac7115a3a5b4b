//! The priority of a run.

use serde::{Deserialize, Serialize};
use std::fmt;

/// How urgent a run is when it competes with others for a worker or for a [`Limit`](crate::contract::Limit).
///
/// A higher priority gets a larger share, and never all of it, so no run starves. A worker claims eight times as many
/// runs of each priority as of the one below it. At a limit, higher priorities go first, but every eighth permit goes
/// to the priority of the attempt that has waited longest.
///
/// A priority does not interrupt a run that is executing, does not reserve a slot, and does not change the order in
/// which runs get an `exclusive` key.
///
/// The order of the values is the order of service: `High` sorts first.
///
/// # Which priority a run gets
///
/// | the run | gets this priority if it is set, and otherwise that of its saga |
/// | --- | --- |
/// | is started from Rust, the command or the HTTP API | `.priority(..)`, `--priority`, or the field `priority` |
/// | is a child or a detached run | that of the run that starts it |
/// | is a later turn of an endless saga | that of the previous turn |
/// | is started by `start-again` | that of the old run |
///
/// A run that is adopted, or is started by a schedule, by `saga_start` or in the console, gets its saga's priority.
///
/// An explicit `normal` counts as set, so descendants inherit it even if their sagas declare another priority.
///
/// The priority is fixed when the run is created, and appears in its journal. It does not change with a deploy, or with
/// a repeated start under the same run key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Priority {
    /// For work that a person waits for.
    High,
    /// The default.
    #[default]
    Normal,
    /// For bulk work.
    Low,
}

impl Priority {
    /// All priorities, from the highest to the lowest.
    pub const ALL: &[Priority] = &[Priority::High, Priority::Normal, Priority::Low];

    /// Returns the name, such as `high`.
    pub fn name(self) -> &'static str {
        match self {
            Priority::High => "high",
            Priority::Normal => "normal",
            Priority::Low => "low",
        }
    }

    /// Returns the priority with this name.
    pub fn named(name: &str) -> Option<Priority> {
        Priority::ALL.iter().copied().find(|priority| priority.name() == name)
    }
}

impl fmt::Display for Priority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
