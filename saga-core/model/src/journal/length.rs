//! The part of a journal that counts against its limit, and the operators' extensions of that limit.

use super::entry::Entry;
use super::review::Decision;
use super::state::Run;

/// The code of the failure in a review about the journal limit.
pub const JOURNAL_LIMIT_CODE: &str = "journal_limit";

impl Run {
    /// Returns the number of entries, without those of failed attempts and retries.
    #[doc(hidden)]
    pub fn counted_length(&self) -> u64 {
        self.length.saturating_sub(self.rare.as_ref().map_or(0, |rare| rare.retry_entries))
    }

    /// Returns how often an operator has answered a review about the limit with `retry`.
    pub(crate) fn limit_extensions(&self) -> u64 {
        self.rare.as_ref().map_or(0, |rare| rare.limit_extensions)
    }

    /// Counts an entry that was just folded.
    pub(super) fn count_entry(&mut self, entry: &Entry) {
        match entry {
            Entry::AttemptStarted { attempt: 2.., .. }
            | Entry::AttemptFailed { .. }
            | Entry::AttemptDeferred { .. }
            | Entry::BreakerAwaited(_)
            | Entry::BreakerPassed(_)
            | Entry::AttemptLost { .. }
            | Entry::AttemptInterrupted { .. }
            | Entry::BackoffEnded { .. }
            | Entry::TakenOver { .. }
            | Entry::Recovery(_)
            | Entry::Handover(_)
            | Entry::CheckpointSaved(_)
            | Entry::Looked { .. } => self.rare().retry_entries += 1,
            // A run that waits at a limit is woken for each retry.
            Entry::Dismissed { .. } if self.open_steps().any(|(_, step)| step.forward.started > 0) => {
                self.rare().retry_entries += 1;
            }
            Entry::ReviewSettled { review, decision: Decision::Retry, .. } => {
                let settled = self.reviews.iter().find(|known| known.number == *review);
                if settled.is_some_and(|settled| settled.last.code.as_deref() == Some(JOURNAL_LIMIT_CODE)) {
                    self.rare().limit_extensions += 1;
                }
            }
            _ => {}
        }
    }
}
