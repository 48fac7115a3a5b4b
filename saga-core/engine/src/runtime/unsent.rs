//! Attempts that this worker did not send because its lease expired, although their start entries may be stored.
//!
//! In the journal they look like attempts that were lost with their worker. Only this process knows the difference.

use crate::sync::Mutex;
use saga_model::decide::AttemptStart;
use saga_model::run::RunId;
use std::collections::HashMap;

/// The most runs to remember. Only a long outage of the store produces more.
const MAX_RUNS: usize = 100_000;

/// The attempts of each run, with the fence of the lease that ended.
#[derive(Debug, Default)]
pub(crate) struct Unsent(Mutex<HashMap<RunId, (u64, Vec<AttemptStart>)>>);

impl Unsent {
    /// Records unsent attempts. Nothing may be sent under this `fence` afterwards.
    pub(crate) fn remember(&self, run: RunId, fence: u64, attempts: Vec<AttemptStart>) {
        let mut unsent = self.0.lock();
        if unsent.len() < MAX_RUNS && !attempts.is_empty() {
            unsent.insert(run, (fence, attempts));
        }
    }

    /// Forgets the run, and returns its unsent attempts if they belong to the lease directly before `fence`.
    ///
    /// Attempts from older leases are dropped. If their start entries never reached the store, an intervening lease may
    /// have sent attempts with the same numbers.
    pub(crate) fn take(&self, run: RunId, fence: u64) -> Vec<AttemptStart> {
        let mut unsent = self.0.lock();
        let remembered = if unsent.is_empty() { None } else { unsent.remove(&run) };
        match remembered {
            Some((ended_fence, attempts)) if ended_fence + 1 == fence => attempts,
            _ => Vec::new(),
        }
    }
}
