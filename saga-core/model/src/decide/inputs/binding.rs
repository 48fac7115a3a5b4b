//! The wait for which a signal is meant, if the handle of a typed state has sent it.
//!
//! A page shows that invoice 1 waits for its approval, and two people click "Approve". The second signal must not
//! approve invoice 2. Each signal is therefore *bound* to the wait that its sender saw.

use crate::journal::Run;
use crate::run::{CallNumber, RunId};
use serde::{Deserialize, Serialize};

/// The only wait that may receive a signal. The serde names are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Binding {
    /// The run or turn. An unread signal passes to the next turn, whose calls have the same numbers.
    pub run: RunId,
    /// The call number of the wait.
    pub call: CallNumber,
}

impl Binding {
    /// Returns whether the run is still at that wait.
    pub fn holds(self, run: &Run) -> bool {
        self.run == run.id && run.is_body_running() && run.open_waits().any(|(open, _)| open == self.call)
    }
}
