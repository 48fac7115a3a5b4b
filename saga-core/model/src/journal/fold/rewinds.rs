//! Folds a rewind, and simulates one on a copy of the run.
//!
//! The fold must accept the journals of earlier releases, so it rejects a rewind only if `Run` cannot represent it.
//! `decide::rewind` decides whether a rewind is safe, from the result of [`Run::simulate_undo`].

use super::Rejection;
use crate::journal::entries::By;
use crate::journal::state::Run;
use crate::payload::Payload;
use crate::run::CallNumber;

impl Run {
    /// Withdraws all calls from `to` on, and adds `call`, which waits until they are undone.
    pub(super) fn rewind(&mut self, call: CallNumber, to: CallNumber, item: u64) -> Result<(), Rejection> {
        if let Some(refusal) = self.rewind_refusal(to, self.has_unconsumed_pivot()) {
            return Err(refusal);
        }
        self.require_next_call(call)?;
        let rewound: Vec<CallNumber> = (to.0..call.0).map(CallNumber).collect();
        self.withdraw(call, &rewound)?;
        self.optional_mut().rewinds.withdrawn.push(to.0..call.0 + 1);
        self.restore_published_state(to);
        self.inbox_taken.push(item);
        Ok(())
    }

    /// Keeps the published state that `call` has replaced, if a rewind could restore it.
    ///
    /// A rewind goes to the start of a step. If the body publishes twice without a step in between, no rewind returns
    /// to the first of those states.
    pub(super) fn save_state_for_rewind(&mut self, call: CallNumber, replaced: Option<Box<Payload>>) {
        let last_saved = self.optional().rewinds.replaced_states.last().map_or(0, |(call, _)| call.0);
        let has_step_since = (last_saved..call.0).rev().any(|earlier| self.step(CallNumber(earlier)).is_some());
        if has_step_since {
            self.optional_mut().rewinds.replaced_states.push((call, replaced));
        }
    }

    /// Restores the state that was published when the step `to` started. The first later call has replaced that one.
    fn restore_published_state(&mut self, to: CallNumber) {
        let replaced = &mut self.optional_mut().rewinds.replaced_states;
        let first_later = replaced.partition_point(|(call, _)| *call < to);
        if let Some((_, state)) = replaced.split_off(first_later).into_iter().next() {
            self.shown = state;
        }
    }

    /// Returns a copy of the run in which call `from` and all later calls are undone. Assumes that every effect in
    /// doubt exists, and that every undo succeeds.
    pub(crate) fn simulate_undo(&self, from: CallNumber, has_undo: impl Fn(&str) -> bool) -> Result<Run, &'static str> {
        let mut copy = self.clone();
        for (call, _) in self.open_steps().filter(|(call, step)| *call >= from && step.may_have_an_effect()) {
            copy.complete_step(call, Payload::from_bytes(*b"null"), By::Reply)?;
            copy.reindex(call);
        }
        loop {
            let next = copy.unsettled_steps().rfind(|(call, step)| *call >= from && step.output().is_some());
            let Some((call, step)) = next else { return Ok(copy) };
            if has_undo(&step.step) {
                copy.mark_undone(call, By::Reply)?;
            } else {
                copy.step_mut(call)?.kept = true;
            }
            copy.reindex(call);
        }
    }
}
