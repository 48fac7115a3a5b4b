//! The entries of the search for a worker that can read a run, and the state that they fold to.

use crate::run::Timestamp;
use serde::{Deserialize, Serialize};

/// An event in the search for a worker that can read the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum HandoverEvent {
    /// A worker cannot read one of the run's values in full, and leaves the run to the others.
    #[non_exhaustive]
    Left {
        /// The name of the worker.
        worker: String,
        /// What it cannot read.
        problem: String,
    },
    /// A worker continues the run, which has to wait for something else. Any other entry ends the search too.
    Ended,
}

impl HandoverEvent {
    pub(super) fn describe(&self) -> String {
        match self {
            HandoverEvent::Left { worker, problem } => format!("{worker} leaves the run to another worker: {problem}"),
            HandoverEvent::Ended => "no longer waits for another worker".to_owned(),
        }
    }
}

/// The workers that have left a run since its last other entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Handover {
    /// The time at which the first one left it.
    pub(crate) since: Timestamp,
    pub(crate) workers: Vec<String>,
}
