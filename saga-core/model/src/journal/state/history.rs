//! The history of a call's attempts: when they started, and what they received, saved or were told.

use super::{Run, StepState};
use crate::journal::entries::{Entry, Phase, SavedCheckpoint};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// The values that an attempt received instead of the recorded ones. See the entry `values_converted`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ConvertedValues {
    pub(crate) digest: Option<Payload>,
    pub(crate) is_lossy: bool,
}

/// The delays that a remote service has requested for an undo or a check, for example with `Retry-After`. An operator's
/// decision about the call resets them, and so does a check that proves the step not applied.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Postponements {
    count: u32,
    /// The sum of all delays but the `latest`.
    waited: Duration,
    latest: Duration,
}

impl Postponements {
    pub(crate) fn add(&mut self, delay: Duration) {
        self.count += 1;
        self.waited = self.waited.saturating_add(self.latest);
        self.latest = delay;
    }
}

/// Identifies a failure that the remote service has reported, for example through a webhook.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ReportedFailure {
    /// The time of the failure, by the remote service's clock.
    pub(crate) at: Option<Timestamp>,
    pub(crate) evidence: String,
}

impl Run {
    /// Returns when the call's latest forward attempt started, or `None` if the call was never retried.
    pub(crate) fn last_retry(&self, call: CallNumber) -> Option<Timestamp> {
        self.record(call).last_retry
    }

    /// Returns when the latest forward attempt started, whether it was a retry or the first. `step` is that of `call`.
    pub(super) fn last_sent(&self, call: CallNumber, step: &StepState) -> Timestamp {
        self.last_retry(call).unwrap_or(step.intended)
    }

    /// Returns when the running attempt of the step, or of its undo, started. The starts of checks are not kept.
    pub(in crate::journal) fn attempt_start(&self, call: CallNumber, phase: Phase) -> Option<Timestamp> {
        match phase {
            Phase::Forward => Some(self.last_sent(call, self.step(call)?)),
            Phase::Undo => self.record(call).undo_starts.last().copied(),
            Phase::Check => None,
        }
    }

    /// Returns when an operator marked the call as undone, or else when the first undo attempt that may have taken
    /// effect started. Later attempts use the same key, so the service may only be repeating its first response.
    pub(crate) fn undo_began(&self, call: CallNumber) -> Option<Timestamp> {
        self.record(call).undo_starts.first().copied()
    }

    /// Returns the start of the first undo attempt that may have taken effect, and that no review has warned about.
    pub(crate) fn undo_in_doubt_since(&self, call: CallNumber) -> Option<Timestamp> {
        let record = self.record(call);
        let warned_about = record.undos_at_key_warning.unwrap_or(0);
        record.undo_starts.get(warned_about).copied()
    }

    /// Returns whether a review has warned that a key of this call may be forgotten.
    pub(crate) fn has_key_warning(&self, call: CallNumber) -> bool {
        self.record(call).undos_at_key_warning.is_some()
    }

    /// Returns how often the remote service has postponed an undo or a check, and the sum of the delays that are over.
    pub(crate) fn postponements(&self, call: CallNumber, phase: Phase) -> (u32, Duration) {
        match &self.record(call).postponements {
            Some(postponements) => (postponements[phase].count, postponements[phase].waited),
            None => (0, Duration::ZERO),
        }
    }

    /// Returns whether the run has already consumed a failure report with this time and evidence.
    pub(crate) fn has_taken_failure(&self, call: CallNumber, at: Option<Timestamp>, evidence: &str) -> bool {
        self.record(call).reported_failures.iter().any(|known| known.at == at && known.evidence == evidence)
    }

    /// Returns how the values were converted for the latest attempt of this phase. The default means "as recorded".
    #[doc(hidden)]
    pub fn converted(&self, call: CallNumber, phase: Phase) -> ConvertedValues {
        match &self.record(call).conversions {
            Some(conversions) => conversions[phase].clone(),
            None => ConvertedValues::default(),
        }
    }

    /// Returns whether a step in doubt was retried with other values than an earlier attempt had.
    pub(crate) fn was_converted_in_doubt(&self, call: CallNumber) -> bool {
        self.record(call).was_converted_in_doubt
    }

    /// Returns the last checkpoint of the step's ended attempts.
    pub fn checkpoint(&self, call: CallNumber) -> Option<&Payload> {
        self.record(call).checkpoint.as_deref()
    }

    /// Returns whether the step has saved a checkpoint, and has neither completed nor been undone since.
    #[doc(hidden)]
    pub fn is_partly_done(&self, call: CallNumber) -> bool {
        let is_unfinished = self.step(call).is_some_and(|step| step.output().is_none() && step.undone.is_none());
        is_unfinished && self.checkpoint(call).is_some()
    }

    /// Returns the entry that must precede the end of an attempt with this checkpoint, unless the journal has it.
    #[doc(hidden)]
    pub fn checkpoint_entry(
        &self,
        call: CallNumber,
        checkpoint: Option<Payload>,
        progress: Option<String>,
    ) -> Option<Entry> {
        let value = checkpoint?;
        if self.checkpoint(call) == Some(&value) {
            return None;
        }
        Some(Entry::CheckpointSaved(SavedCheckpoint { call, value, progress }))
    }
}
