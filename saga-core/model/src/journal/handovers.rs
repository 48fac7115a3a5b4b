//! The search for a worker that can read a run's values in full.

use super::entry::Entry;
use super::handover_event::{Handover, HandoverEvent};
use super::state::Run;
use crate::run::Timestamp;

impl Run {
    /// Returns the search for a worker that can read the run, if one is under way.
    pub(crate) fn handover(&self) -> Option<&Handover> {
        self.rare.as_ref()?.handover.as_ref()
    }

    pub(super) fn track_handover(&mut self, entry: &Entry, at: Timestamp) {
        if let Entry::Handover(HandoverEvent::Left { worker, .. }) = entry {
            let handover = self.rare().handover.get_or_insert(Handover { since: at, workers: Vec::new() });
            handover.workers.push(worker.clone());
        } else if let Some(rare) = &mut self.rare {
            rare.handover = None;
        }
    }
}
