//! What the driver has found out about a wait for an `exclusive` key.

use crate::run::{RunId, Timestamp};

/// A wait for an `exclusive` key that may need a review.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyStall {
    /// The run's own wait.
    pub wait: KeyWait,
    /// The time since which the holder has had the key, if it is known.
    pub held_since: Option<Timestamp>,
    /// Whether the holder is an endless saga, which keeps the key from turn to turn.
    pub is_endless: bool,
    /// The other waits of a deadlock, in order. Each holder keeps its key until the next wait's run has finished, and
    /// the last one until this run has. Empty if no deadlock was found.
    pub cycle: Vec<KeyWait>,
}

/// A run that needs a key, and the run that holds it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyWait {
    /// The run that waits.
    pub run: RunId,
    /// The name in `exclusive(..)`.
    pub name: &'static str,
    /// The digest of the key, which tells it from others without showing its value.
    pub digest: String,
    /// The run that holds the key.
    pub holder: RunId,
}
