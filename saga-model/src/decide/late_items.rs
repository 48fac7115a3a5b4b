//! Which uncommitted decisions remain valid when an inbox item arrives before their commit.
//!
//! Usually a late item makes the driver discard its decisions and reload the run. That would be the common case for a
//! run whose signal arrives just as its wait starts, and for a parent whose children report one after another.

use super::{Command, Item};
use crate::journal::{Entry, Run};
use crate::run::Timestamp;

/// Returns whether `decisions`, which are already folded into `run`, could also have been made before `item` arrived.
/// If so, the driver keeps them, and decides again with the item in the inbox.
pub fn survive_late_item(run: &Run, decisions: &[Entry], item: &Item, arrived: Timestamp) -> bool {
    // No caller waits for a child's report, so nobody can observe that it took effect a little later.
    let is_report = matches!(item.command, Command::ChildReported { .. });
    let survives = |entry: &Entry| match entry {
        // A timeout counts from the commit, so the wait cannot have ended before an item that preceded the commit.
        Entry::WaitStarted { call, .. } | Entry::WaitStartedUntil { call, .. } => {
            run.open_waits().any(|(open, wait)| open == *call && wait.until.is_none_or(|until| arrived < until))
        }
        Entry::ChildReported { .. } | Entry::StepIntended { pivot: false, .. } => is_report,
        _ => false,
    };
    (is_report || item.signal().is_some()) && run.ended().is_none() && decisions.iter().all(survives)
}
