//! Folds the start and the end of a wait.

use super::entry_fields::WaitKind;
use super::state::{CallState, Run, RunPhase, WaitState};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};

impl Run {
    pub(super) fn begin_wait(
        &mut self,
        call: CallNumber,
        kind: WaitKind,
        until: Option<Timestamp>,
    ) -> Result<(), &'static str> {
        if self.phase != RunPhase::Forward {
            return Err("no wait may begin during an unwind");
        }
        self.is_next(call)?;
        self.push_call(CallState::Wait(Box::new(WaitState { kind, until, ended: None, settled: None })));
        Ok(())
    }

    pub(super) fn end_wait(&mut self, call: CallNumber, signal: Option<Payload>) -> Result<(), &'static str> {
        let sequence = self.length + 1;
        match self.calls.get_mut(call.0 as usize) {
            Some(CallState::Wait(wait)) if wait.ended.is_none() => {
                (wait.ended, wait.settled) = (Some(signal), Some(sequence));
                Ok(())
            }
            _ => Err("there is no such open wait"),
        }
    }
}
