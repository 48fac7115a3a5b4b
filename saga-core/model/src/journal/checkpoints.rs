//! Folds the checkpoints of long steps.
//!
//! A checkpoint shows that a part of the effect may exist. It puts its step in doubt, whatever the attempt then returns,
//! so the rules for unknown outcomes decide between a retry, an undo and a review.

use super::entry::Entry;
use super::entry_fields::Phase;
use super::saved_checkpoint::SavedCheckpoint;
use super::state::Run;
use crate::contract::Class;
use crate::exchange::FailureReport;
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Returns the last checkpoint of the step's ended attempts.
    pub fn checkpoint(&self, call: CallNumber) -> Option<&Payload> {
        self.rare.as_ref()?.checkpoints.get(&call)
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
        let value = checkpoint.filter(|value| self.checkpoint(call) != Some(value))?;
        Some(Entry::CheckpointSaved(SavedCheckpoint { call, value, progress }))
    }

    pub(super) fn save_checkpoint(&mut self, saved: &SavedCheckpoint, at: Timestamp) -> Result<(), &'static str> {
        let message = "the step has saved a checkpoint, so a part of its effect may exist";
        let report = FailureReport::internal(Class::Unknown, "checkpoint_saved", message);
        self.running_mut(saved.call, Phase::Forward)?.start_doubt(at, report);
        self.rare().checkpoints.insert(saved.call, saved.value.clone());
        Ok(())
    }

    /// Records that a person has found no part of the effect, so that a retry starts from the beginning.
    pub(super) fn forget_checkpoint(&mut self, call: CallNumber) {
        if let Some(rare) = &mut self.rare {
            rare.checkpoints.remove(&call);
        }
    }
}
