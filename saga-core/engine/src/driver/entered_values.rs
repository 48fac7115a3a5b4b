//! Checks a value that a person has entered in a review against the types of the run's saga.

use crate::runtime::registry::RegisteredSaga;
use crate::runtime::shared::Shared;
use saga_model::decide::EnteredValues;
use saga_model::journal::{CallState, ReviewKind, Run, WaitKind, WaitName, describe};
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::CallNumber;
use std::fmt;

pub(super) struct EnteredValueCheck<'a> {
    pub(super) run: &'a Run,
    pub(super) registered: &'a RegisteredSaga,
    pub(super) shared: &'a Shared,
}

impl fmt::Debug for EnteredValueCheck<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EnteredValueCheck").finish_non_exhaustive()
    }
}

impl EnteredValues for EnteredValueCheck<'_> {
    fn mismatch(&self, review: u32, value: &Payload) -> Option<String> {
        self.encode_and_check(review, &mut value.clone())
    }
}

impl EnteredValueCheck<'_> {
    /// Returns the reason that the value of a `MarkApplied` decision does not fit its review, if any.
    pub(super) fn encode_and_check(&self, review: u32, output: &mut Payload) -> Option<String> {
        match ReviewKind::of(review) {
            ReviewKind::Signal(call) => self.answer_mismatch(call, output),
            _ => self.check_output(output).err().map(|error| describe::rejected_value(&error)),
        }
    }

    /// Encodes an output that a person has entered, and checks that it fits the step or child under review.
    fn check_output(&self, output: &mut Payload) -> Result<(), PayloadError> {
        self.shared.encoding.encode("the output", output)?;
        let Some(review) = self.run.open_review() else { return Ok(()) };
        // A leftover keeps its recorded output.
        if self.run.reviews_a_leftover() {
            return Ok(());
        }
        let Some(step) = review.call.and_then(|call| self.run.step(call)) else { return Ok(()) };
        match self.registered.definition.child(&step.step).and_then(|child| self.shared.registry.serving(child)) {
            Some(child) => (child.can_be_output)(output),
            None => self.registered.steps.get(&step.step).map_or(Ok(()), |step| step.can_be_output(output)),
        }
    }

    /// Returns the reason that a person's answer does not match this wait, if any.
    fn answer_mismatch(&self, call: CallNumber, answer: &Payload) -> Option<String> {
        let CallState::Wait(waiting) = self.run.calls.get(call.0 as usize)? else { return None };
        let WaitKind::Signal { name: wait, .. } = &waiting.kind else { return None };
        let wait: &str = wait;
        // Search all signals, not only those with `ask`: an earlier version may have opened the review.
        let Some(signal) = self.registered.signals.iter().find(|signal| WaitName(wait).is_for(signal.name)) else {
            return Some(format!("this worker's saga does not wait for {wait}"));
        };
        match (signal.reads.matching)(answer) {
            Ok(chosen) if wait == signal.name || WaitName::encode(signal.name, chosen.as_deref()) == wait => None,
            Ok(_) => Some(format!("the run waits for {wait}, but the answer is for another wait")),
            Err(error) => Some(describe::rejected_value(&error)),
        }
    }
}
