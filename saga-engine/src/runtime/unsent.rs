//! Attempts that this worker did not send because its lease ended, although their start may be in the journal.
//!
//! The journal cannot tell them from attempts that were lost with their worker; only this process can.

use saga_model::decide::AttemptStart;
use saga_model::run::RunId;
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

/// The most runs that are remembered. There are more only after a long outage of the store.
const MOST: usize = 100_000;

/// The attempts of each run, with the fence of the lease that ended.
#[derive(Debug, Default)]
pub(crate) struct Unsent(Mutex<HashMap<RunId, (u64, Vec<AttemptStart>)>>);

impl Unsent {
    /// Nothing may be sent under this `fence` afterwards.
    pub(crate) fn remember(&self, run: RunId, fence: u64, attempts: Vec<AttemptStart>) {
        let mut unsent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if unsent.len() < MOST && !attempts.is_empty() {
            unsent.insert(run, (fence, attempts));
        }
    }

    /// Returns the attempts of the lease directly before the one with this `fence`, and forgets the run.
    ///
    /// If their start never reached the store, a lease in between may have begun attempts with the same numbers, and sent them.
    pub(crate) fn take(&self, run: RunId, fence: u64) -> Vec<AttemptStart> {
        let mut unsent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let remembered = if unsent.is_empty() { None } else { unsent.remove(&run) };
        remembered.filter(|(ended, _)| ended + 1 == fence).map(|(_, attempts)| attempts).unwrap_or_default()
    }
}
