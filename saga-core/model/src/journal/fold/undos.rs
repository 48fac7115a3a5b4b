//! Folds undos, including those outside an unwind: undos that the body requests, and those of withdrawn calls.

use super::Rejection;
use crate::journal::entries::By;
use crate::journal::state::{CallState, DecidedRace, Run, RunPhase, ValueKind};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};

impl Run {
    pub(super) fn confirm_undo(&mut self, call: CallNumber, by: By, at: Timestamp) -> Result<(), Rejection> {
        self.mark_undone(call, by)?;
        // An operator has undone the effect by hand, so the engine's own attempts no longer show when that happened.
        if by == By::Person {
            self.update_record(call, |record| record.undo_starts = vec![at]);
        }
        Ok(())
    }

    /// Marks a step as undone. The steps whose evidence it consumed then need their own undos again.
    pub(super) fn mark_undone(&mut self, call: CallNumber, by: By) -> Result<(), Rejection> {
        let step = self.step_mut(call)?;
        step.require_undoable()?;
        step.undo.running = false;
        step.undone = Some(by);
        step.doubt = None;
        if self.phase == RunPhase::Forward {
            let next_call = CallNumber(u32::try_from(self.calls.len()).unwrap_or(u32::MAX));
            self.update_record(call, |record| record.undone_before = Some(next_call));
        }
        for consumed in self.step_mut(call)?.consumes.clone() {
            let step = self.step_mut(consumed)?;
            if step.consumed_by == Some(call) {
                step.consumed_by = None;
                self.reindex(consumed);
            }
        }
        Ok(())
    }

    pub(super) fn keep_effect(&mut self, call: CallNumber) -> Result<(), Rejection> {
        let step = self.step_mut(call)?;
        step.require_undoable()?;
        if step.output().is_none() {
            return Err("only a confirmed effect can be kept");
        }
        step.kept = true;
        Ok(())
    }

    /// Withdraws the calls of the branches that lost a race, or of an `undo_on_error!` block that failed.
    pub(super) fn lose_branches(&mut self, call: CallNumber, lost: &[CallNumber]) -> Result<(), Rejection> {
        self.withdraw(call, lost)?;
        let race = lost.iter().min().map(|first| DecidedRace { first_lost: *first, decided_by: call });
        self.optional_mut().rewinds.races.extend(race);
        Ok(())
    }

    /// Withdraws the calls in `lost`, and adds `call`, which waits until they are undone.
    pub(super) fn withdraw(&mut self, call: CallNumber, lost: &[CallNumber]) -> Result<(), Rejection> {
        self.require_next_call(call)?;
        if self.phase != RunPhase::Forward || lost.iter().any(|lost| *lost >= call) {
            return Err("these calls cannot lose here");
        }
        for &lost in lost {
            self.index.lost.set(lost, true);
            if self.index.waits.contains(lost) {
                self.end_wait(lost, None)?;
            }
            self.reindex(lost);
        }
        self.push_undo_request(ValueKind::Withdrawal, Payload::from_bytes(*b"null"));
        Ok(())
    }

    /// Gives its result to each call of `undo`, and each withdrawal, that has no step left to undo.
    pub(super) fn settle_finished_undos(&mut self) {
        let sequence = self.next_sequence();
        let open: Vec<CallNumber> = self.index.undos.iter().collect();
        for request in open {
            if self.next_step_to_undo(request).is_none()
                && let Some(CallState::Value(undo)) = self.calls.get_mut(request.0 as usize)
            {
                undo.settled = sequence;
                self.reindex(request);
            }
        }
    }
}
