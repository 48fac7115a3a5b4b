//! Corrects the times of entries that were folded before they were stored.
//!
//! A worker folds its own entries with an estimate of the time, and the store then assigns the real one. These methods
//! make the run in memory match one that is loaded from the journal.

use crate::journal::entries::{Entry, Phase};
use crate::journal::state::{CallState, Run, Written};
use crate::run::Timestamp;

impl Run {
    /// Takes the commit time of the latest entries. Unlike [`Run::written`], this also covers the times of a recovery.
    #[doc(hidden)]
    pub fn committed(&mut self, entries: &[Entry], at: Timestamp) {
        for entry in entries {
            self.written(entry, at);
        }
        let length_before = self.length.saturating_sub(entries.len() as u64);
        let correct = |times: &mut [Written]| {
            for written in times.iter_mut().rev().take_while(|written| written.sequence > length_before) {
                written.time = at;
            }
        };
        correct(&mut self.index.call_times);
        correct(&mut self.index.result_times);
        correct(self.index.unwind_time.as_mut_slice());
        correct(self.index.hold_time.as_mut_slice());
    }

    /// Takes the commit time `at` of an entry that is already applied. Recomputes `updated`, the end of a wait and the
    /// start of a retry from that time, so that they match those of a run that is loaded from the journal.
    pub fn written(&mut self, entry: &Entry, at: Timestamp) {
        self.updated = at;
        if let Entry::WaitStarted { call, wait } = entry
            && let Some(CallState::Wait(state)) = self.calls.get_mut(call.0 as usize)
        {
            state.until = wait.until(at);
        }
        if let Entry::ReviewOpened { .. } = entry {
            self.optional_mut().review_opened = Some(at);
        }
        if let Entry::AttemptStarted { call, phase: Phase::Forward, attempt: 2.., .. } = entry {
            self.update_record(*call, |record| record.last_retry = Some(at));
        }
    }
}
