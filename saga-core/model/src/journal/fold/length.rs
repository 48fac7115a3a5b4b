//! Counts entries against the journal limit.

use crate::exchange::Code;
use crate::journal::entries::{Decision, Entry, Phase};
use crate::journal::state::Run;

impl Run {
    /// Counts an entry that was just folded.
    pub(super) fn count_against_limit(&mut self, entry: &Entry) {
        if self.is_uncounted(entry) {
            self.optional_mut().limit.uncounted_entries += 1;
        } else if self.extends_limit(entry) {
            self.optional_mut().limit.extensions += 1;
        }
    }

    /// Returns whether the entry comes from a failure, a retry or a queue. A long outage must not use up a run's limit.
    fn is_uncounted(&self, entry: &Entry) -> bool {
        match entry {
            Entry::AttemptStarted { attempt: 2.., .. }
            | Entry::AttemptFailed { .. }
            | Entry::AttemptDeferred { .. }
            | Entry::BreakerAwaited(_)
            | Entry::BreakerOverdue(_)
            | Entry::BreakerPassed(_)
            | Entry::AttemptLost { .. }
            | Entry::AttemptInterrupted { .. }
            | Entry::BackoffEnded { .. }
            | Entry::TakenOver { .. }
            | Entry::Recovery(_)
            | Entry::Handover(_)
            | Entry::CheckpointSaved(_)
            | Entry::OwnCodeUsed { .. }
            | Entry::Looked { .. } => true,
            // A queued step counts like one that starts with its intent, so that waiting costs a fan-out no room.
            Entry::StepQueued { .. } | Entry::AttemptStarted { phase: Phase::Forward, .. } => true,
            // A step that is retried under a limit waits for a permit each time, and the run dismisses each wakeup.
            Entry::Dismissed { .. } => self.open_steps().any(|(_, step)| step.forward.started > 0),
            _ => false,
        }
    }

    /// Returns whether the entry answers a review about the limit with `retry`.
    fn extends_limit(&self, entry: &Entry) -> bool {
        let Entry::ReviewSettled { review, decision: Decision::Retry, .. } = entry else { return false };
        self.blocking_review(*review).is_some_and(|settled| Code::of(&settled.last) == Some(Code::JournalLimit))
    }
}
