//! The points at which a worker kills itself. It uses SIGKILL, so the process cannot clean up.

use std::fmt;
use std::process::Command;
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// A boundary that a worker crosses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Boundary {
    /// Before a commit is sent to the store.
    BeforeCommit,
    /// After a commit is durable, before the engine learns of it.
    AfterCommit,
    /// In a step, before its effect.
    BeforeEffect,
    /// In a step, after its effect.
    AfterEffect,
    /// In an undo, before its effect.
    BeforeUndo,
    /// In an undo, after its effect.
    AfterUndo,
    /// In a check, before it queries the ledger.
    BeforeCheck,
    /// In a check, after it has queried the ledger.
    AfterCheck,
}

const BOUNDARIES: [(&str, Boundary); 8] = [
    ("before-commit", Boundary::BeforeCommit),
    ("after-commit", Boundary::AfterCommit),
    ("before-effect", Boundary::BeforeEffect),
    ("after-effect", Boundary::AfterEffect),
    ("before-undo", Boundary::BeforeUndo),
    ("after-undo", Boundary::AfterUndo),
    ("before-check", Boundary::BeforeCheck),
    ("after-check", Boundary::AfterCheck),
];

/// A point at which to kill the worker, such as `after-effect:charge`, `before-commit:step_done:charge` or
/// `after-commit:wait_started`. The suffix `@2` selects the second occurrence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KillPoint {
    boundary: Boundary,
    /// The name of a step. For a commit, the kind of an entry, optionally followed by `:STEP`.
    target: String,
    occurrence: u32,
}

/// The error for a string that is not a valid [`KillPoint`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParseKillPointError(String);

impl fmt::Display for ParseKillPointError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invalid kill point `{}`: expected BOUNDARY:TARGET[@N], such as `after-effect:charge`", self.0)
    }
}

impl std::error::Error for ParseKillPointError {}

impl FromStr for KillPoint {
    type Err = ParseKillPointError;
    fn from_str(text: &str) -> Result<KillPoint, ParseKillPointError> {
        let invalid = || ParseKillPointError(text.to_owned());
        let (path, occurrence) = match text.split_once('@') {
            Some((path, times)) => (path, times.parse().map_err(|_| invalid())?),
            None => (text, 1),
        };
        let (boundary, target) = path.split_once(':').ok_or_else(invalid)?;
        let (_, boundary) = BOUNDARIES.into_iter().find(|(name, _)| *name == boundary).ok_or_else(invalid)?;
        Ok(KillPoint { boundary, target: target.to_owned(), occurrence })
    }
}

/// The kill points of one process. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct KillPoints(Arc<Vec<(KillPoint, AtomicU32)>>);

impl KillPoints {
    /// Creates a set of kill points, none of which has been reached yet.
    pub fn new(points: Vec<KillPoint>) -> KillPoints {
        KillPoints(Arc::new(points.into_iter().map(|point| (point, AtomicU32::new(0))).collect()))
    }

    /// Reports that the process has reached a boundary, and kills the process if a kill point matches.
    pub fn reach(&self, boundary: Boundary, target: &str) {
        for (point, reached) in self.0.iter() {
            if point.boundary == boundary
                && point.target == target
                && reached.fetch_add(1, Ordering::SeqCst) + 1 == point.occurrence
            {
                die();
            }
        }
    }
}

/// Kills this process as a power failure would, without running destructors or handlers and without flushing.
fn die() -> ! {
    loop {
        // `abort` is only the fallback, because a handler can catch its signal.
        if Command::new("sh").args(["-c", "kill -9 $0", &std::process::id().to_string()]).status().is_err() {
            std::process::abort();
        }
    }
}
