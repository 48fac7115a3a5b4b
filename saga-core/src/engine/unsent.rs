//! Attempts whose start this worker wrote, and which it did not make: its lease had ended by then.
//!
//! Decides nothing. A journal cannot tell them from those that were lost with their worker; only this process can.

use crate::decide::Perform;
use crate::run::RunId;
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

/// So many runs are remembered. The store was out of reach for long if there are more.
const MOST: usize = 100_000;

#[derive(Debug, Default)]
pub(crate) struct Unsent(Mutex<HashMap<RunId, Vec<Perform>>>);

impl Unsent {
    pub(crate) fn remember(&self, run: RunId, attempts: Vec<Perform>) {
        let mut unsent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if unsent.len() < MOST && !attempts.is_empty() {
            unsent.entry(run).or_default().extend(attempts);
        }
    }

    /// Those of a run that this worker has again.
    pub(crate) fn take(&self, run: RunId) -> Vec<Perform> {
        let mut unsent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if unsent.is_empty() { Vec::new() } else { unsent.remove(&run).unwrap_or_default() }
    }
}
