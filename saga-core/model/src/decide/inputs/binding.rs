//! The state for which a signal or a cancel is meant, if the handle of a typed state has sent it.
//!
//! A page shows that invoice 1 waits for its approval, and two people click "Approve". The second signal must not
//! approve invoice 2. Each signal is therefore *bound* to the wait that its sender saw.

use crate::journal::{CallState, Run, RunPhase};
use crate::run::{CallNumber, RunId};
use serde::{Deserialize, Serialize};

/// The condition under which an inbox item applies. The serde names are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Binding {
    /// A signal for one wait.
    Wait {
        /// The run or turn. An unread signal passes to the next turn, whose calls have the same numbers.
        run: RunId,
        /// The call number of the wait.
        call: CallNumber,
    },
    /// A cancel that applies until the run starts its next step, wait or child.
    Progress {
        /// The run or turn.
        run: RunId,
        /// The number of calls that the run had made.
        calls: usize,
    },
}

impl Binding {
    /// Returns whether the run is still in the state that the sender saw.
    pub fn holds(self, run: &Run) -> bool {
        let (Binding::Wait { run: id, .. } | Binding::Progress { run: id, .. }) = self;
        let goes_forward = run.phase == RunPhase::Forward && run.held.is_none();
        if id != run.id || !goes_forward {
            return false;
        }
        match self {
            Binding::Wait { call, .. } => run.open_waits().any(|(open, _)| open == call),
            Binding::Progress { calls, .. } => {
                let has_moved_on = run.calls.iter().skip(calls).any(|call| !matches!(call, CallState::Value(_)));
                !has_moved_on && !run.past_pivot() && run.open_review().is_none()
            }
        }
    }
}
