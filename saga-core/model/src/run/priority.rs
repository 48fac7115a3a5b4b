//! The priority of a run.

use serde::{Deserialize, Serialize};
use std::fmt;

/// How urgent a run is when it competes with others for a worker or for a [`Limit`](crate::contract::Limit).
///
/// A higher priority gets a larger share, and never all of it, so no run starves. It does not interrupt a run that is
/// executing, and does not change the order in which runs get an `exclusive` key.
///
/// The order of the values is the order of service: `High` sorts first.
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
