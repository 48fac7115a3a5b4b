//! Updates a `Run` from the journal entries in which a body publishes its state or answers a request.

use super::state::{CallState, Run, RunPhase, ValueKind, ValueState};
use crate::payload::Payload;
use crate::run::CallNumber;

impl Run {
    pub(super) fn show(&mut self, call: CallNumber, state: &Payload) -> Result<(), &'static str> {
        self.record_notice(call, ValueKind::ShowState)?;
        let replaced = self.shown.replace(Box::new(state.clone()));
        // A rewind restores the state that was shown at the start of a step. No other old state needs to be saved.
        let since = self.rare.iter().flat_map(|rare| rare.replaced_states.last()).next().map_or(0, |(call, _)| call.0);
        if (since..call.0).rev().any(|earlier| self.step(CallNumber(earlier)).is_some()) {
            self.rare().replaced_states.push((call, replaced));
        }
        Ok(())
    }

    /// Restores the state that was shown when the step `to` started.
    pub(super) fn restore_published_state(&mut self, to: CallNumber) {
        let replaced = &mut self.rare().replaced_states;
        let first = replaced.partition_point(|(call, _)| *call < to);
        if let Some((_, state)) = replaced.split_off(first).into_iter().next() {
            self.shown = state;
        }
    }

    pub(super) fn answer(&mut self, call: CallNumber, request: CallNumber) -> Result<(), &'static str> {
        match self.calls.get(request.0 as usize) {
            Some(CallState::Wait(wait)) if matches!(wait.ended, Some(Some(_))) => {
                self.record_notice(call, ValueKind::Answer(request))
            }
            _ => Err("no such request was received"),
        }
    }

    /// Adds a call that has no result and is settled at once.
    fn record_notice(&mut self, call: CallNumber, kind: ValueKind<'_>) -> Result<(), &'static str> {
        self.is_next(call)?;
        if self.phase != RunPhase::Forward {
            return Err("the body has ended");
        }
        let state = ValueState::new(kind, Payload::from_bytes(*b"null"), Some(self.length + 1));
        self.push_call(CallState::Value(Box::new(state)));
        Ok(())
    }
}
