//! Adds calls to a run, and folds those that are not steps, such as waits, values and detached starts.

use super::Rejection;
use crate::journal::entries::WaitKind;
use crate::journal::state::{CallState, Run, RunPhase, ValueKind, ValueState, WaitState};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};

impl Run {
    pub(super) fn require_next_call(&self, call: CallNumber) -> Result<(), Rejection> {
        if call.0 as usize == self.calls.len() { Ok(()) } else { Err("calls are numbered from 0 without gaps") }
    }

    pub(super) fn push_call(&mut self, call: CallState) {
        if self.calls.is_empty() {
            // Many runs stay at their first call for a long time, so do not over-allocate.
            self.calls.reserve_exact(1);
        }
        self.index.has_branched |= self.has_open_call();
        self.calls.push(call);
    }

    /// Adds a call that is neither a step nor a wait, and that the current entry settles.
    fn push_settled_value(&mut self, kind: ValueKind<'_>, value: Payload) {
        let state = ValueState::new(kind, value, Some(self.next_sequence()));
        self.push_call(CallState::Value(Box::new(state)));
    }

    /// Adds a call that waits for undos. `settle_finished_undos` settles it once they are done.
    pub(super) fn push_undo_request(&mut self, kind: ValueKind<'_>, value: Payload) {
        self.push_call(CallState::Value(Box::new(ValueState::new(kind, value, None))));
    }

    pub(super) fn start_wait(
        &mut self,
        call: CallNumber,
        kind: WaitKind,
        until: Option<Timestamp>,
    ) -> Result<(), Rejection> {
        if self.phase != RunPhase::Forward {
            return Err("no wait may begin during an unwind");
        }
        self.require_next_call(call)?;
        self.push_call(CallState::Wait(Box::new(WaitState { kind, until, ended: None, settled: None })));
        Ok(())
    }

    pub(super) fn start_wait_until(
        &mut self,
        call: CallNumber,
        signal: &Option<String>,
        until: Timestamp,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        let kind = match signal {
            Some(name) => WaitKind::Signal { name: name.clone(), within: Some(until.since(at)) },
            None => WaitKind::Sleep { length: until.since(at) },
        };
        self.start_wait(call, kind, Some(until))
    }

    pub(super) fn receive_signal(&mut self, call: CallNumber, item: u64, signal: &Payload) -> Result<(), Rejection> {
        self.end_wait(call, Some(signal.clone()))?;
        self.inbox_taken.push(item);
        Ok(())
    }

    pub(super) fn end_wait(&mut self, call: CallNumber, signal: Option<Payload>) -> Result<(), Rejection> {
        let sequence = self.next_sequence();
        match self.calls.get_mut(call.0 as usize) {
            Some(CallState::Wait(wait)) if wait.ended.is_none() => {
                wait.ended = Some(signal);
                wait.settled = Some(sequence);
                Ok(())
            }
            _ => Err("there is no such open wait"),
        }
    }

    pub(super) fn draw_value(&mut self, call: CallNumber, kind: &str, value: &Payload) -> Result<(), Rejection> {
        self.require_next_call(call)?;
        let kind = ValueKind::parse(kind);
        if let ValueKind::Undo(step) = kind {
            self.step_mut(step)?.require_undoable()?;
            self.push_undo_request(kind, value.clone());
        } else {
            self.push_settled_value(kind, value.clone());
        }
        Ok(())
    }

    pub(super) fn publish_state(&mut self, call: CallNumber, state: &Payload) -> Result<(), Rejection> {
        self.push_call_without_result(call, ValueKind::ShowState)?;
        let replaced = self.shown.replace(Box::new(state.clone()));
        self.save_state_for_rewind(call, replaced);
        Ok(())
    }

    pub(super) fn answer_request(&mut self, call: CallNumber, request: CallNumber) -> Result<(), Rejection> {
        let was_received = match self.calls.get(request.0 as usize) {
            Some(CallState::Wait(wait)) => matches!(wait.ended, Some(Some(_))),
            _ => false,
        };
        if !was_received {
            return Err("no such request was received");
        }
        self.push_call_without_result(call, ValueKind::Answer(request))
    }

    /// Adds a call that returns nothing to the body, and is settled at once.
    fn push_call_without_result(&mut self, call: CallNumber, kind: ValueKind<'_>) -> Result<(), Rejection> {
        self.require_next_call(call)?;
        if self.phase != RunPhase::Forward {
            return Err("the body has ended");
        }
        self.push_settled_value(kind, Payload::from_bytes(*b"null"));
        Ok(())
    }

    /// Folds the start of an independent run. The body starts one by a call, and an unwind starts the `after_undo` saga
    /// without one.
    pub(super) fn start_detached(&mut self, call: Option<CallNumber>, saga: &str, run: RunId) -> Result<(), Rejection> {
        let is_forward = self.phase == RunPhase::Forward;
        match call {
            Some(call) if is_forward => {
                self.require_next_call(call)?;
                let run_id = Payload::from_bytes(format!("\"{run}\"").into_bytes());
                self.push_settled_value(ValueKind::DetachedStart(saga), run_id);
                Ok(())
            }
            None if !is_forward => Ok(()),
            _ => Err("no run can be started here"),
        }
    }
}
