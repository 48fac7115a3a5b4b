//! The entries of the search for a worker that can read a run.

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
