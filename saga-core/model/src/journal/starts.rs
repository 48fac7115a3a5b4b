//! Folds delayed starts, and the starts of next turns and detached runs.

use super::entry_fields::{Delay, End};
use super::state::{CallState, Run, RunPhase, ValueKind, ValueState};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};

impl Run {
    pub(super) fn delay(&mut self, delay: Delay, at: Timestamp) {
        let until = match delay {
            Delay::After(duration) => at.plus(duration),
            Delay::Until(until) => until.max(at).min(Timestamp::LATEST),
        };
        self.delayed_until = Some(until);
        self.deadline = self.deadline.map(|deadline| deadline.plus(until.since(at)));
    }

    pub(super) fn begin_again(&mut self, next: RunId) -> Result<(), &'static str> {
        if self.phase != RunPhase::Forward || self.parent.is_some() || self.open_steps().next().is_some() {
            return Err("a turn cannot end here");
        }
        self.next_turn = Some(next);
        self.phase = RunPhase::Ended(End::Completed { output: Payload::from_bytes(*b"null") });
        Ok(())
    }

    pub(super) fn detach(&mut self, call: Option<CallNumber>, saga: &str, run: RunId) -> Result<(), &'static str> {
        if call.is_some() != (self.phase == RunPhase::Forward) {
            return Err("no run can be started here");
        }
        let Some(call) = call else { return Ok(()) };
        self.is_next(call)?;
        let value = Payload::from_bytes(format!("\"{run}\"").into_bytes());
        let start = ValueState::new(ValueKind::DetachedStart(saga), value, Some(self.length + 1));
        self.push_call(CallState::Value(Box::new(start)));
        Ok(())
    }

    /// Returns the digest of the input that the caller passed with the run's key.
    #[doc(hidden)]
    pub fn first_input_digest(&self) -> String {
        self.first_input.as_ref().map_or_else(|| self.inputs.digest(), |digest| digest.text())
    }
}
