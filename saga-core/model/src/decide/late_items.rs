//! Which uncommitted decisions remain valid when an inbox item arrives before their commit.
//!
//! Usually a late item makes the driver discard its decisions and reload the run. That would be the common case for a
//! run whose signal arrives just as its wait starts, and for a parent whose children report one after another.

use crate::journal::{Entry, Run};
use crate::run::Timestamp;

/// The kinds of item that some decisions survive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LateItem {
    /// A signal for the body.
    Signal,
    /// A child's report. No caller waits for it, so nobody can observe that it takes effect a little later.
    Report,
}

/// Returns whether `decisions`, which are already folded into `run`, could also have been made before an item that had
/// arrived by `arrived`. If so, the driver keeps them, and decides again with the item in the inbox.
pub fn survive_late_item(run: &Run, decisions: &[Entry], item: LateItem, arrived: Timestamp) -> bool {
    let survives = |entry: &Entry| match entry {
        // A timeout counts from the commit, so the wait must not end before an item that preceded the commit.
        Entry::WaitStarted { call, .. } | Entry::WaitStartedUntil { call, .. } => {
            run.open_waits().any(|(open, wait)| open == *call && wait.until.is_none_or(|until| arrived < until))
        }
        Entry::ChildReported { .. } | Entry::StepIntended { pivot: false, .. } => item == LateItem::Report,
        _ => false,
    };
    run.ended().is_none() && decisions.iter().all(survives)
}
