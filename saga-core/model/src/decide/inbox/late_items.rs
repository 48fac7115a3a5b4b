//! Which uncommitted decisions remain valid when an inbox item arrives before their commit.
//!
//! A worker decides, and an item reaches the inbox before those decisions are committed. Usually the driver discards
//! them and reloads the run, because the item may be a cancel. That would be the common case for a run whose signal
//! arrives just as its wait starts, and for a parent whose children report one after another. So these survive:
//!
//! - The start of a wait survives a signal or a child's report that arrived before the wait's timeout.
//! - Consuming a child's report, and the intent of a step that is no pivot, survive another child's report.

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
    run.ended().is_none() && decisions.iter().all(|entry| survives(run, entry, item, arrived))
}

fn survives(run: &Run, entry: &Entry, item: LateItem, arrived: Timestamp) -> bool {
    match entry {
        // A wait has a very short timeout, which by this worker's clock has passed when the signal arrives. But a
        // timeout counts from the commit, which comes after the signal, so the signal must not be treated as late.
        Entry::WaitStarted { call, .. } | Entry::WaitStartedUntil { call, .. } => {
            let Some((_, wait)) = run.open_waits().find(|(open, _)| open == call) else { return false };
            wait.until.is_none_or(|until| arrived < until)
        }
        Entry::ChildReported { .. } | Entry::StepIntended { pivot: false, .. } => item == LateItem::Report,
        _ => false,
    }
}
