//! Rewinds: the calls that they have withdrawn, and the states of a run that prevent one.
//!
//! `decide::rewind` adds the rules that depend on the steps' contracts.

use super::{CallState, Run, RunPhase, ValueKind};
use crate::payload::Payload;
use crate::run::CallNumber;
use std::ops::Range;

/// The rewinds of a run, and the history that a further rewind needs.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Rewinds {
    /// The ranges of rewound calls. The last call of each range is the rewind itself, which waits for the undos.
    pub(crate) withdrawn: Vec<Range<u32>>,
    /// The decided races and failed `undo_on_error!` blocks. A rewind cannot go to the middle of one.
    pub(crate) races: Vec<DecidedRace>,
    /// The published states that a rewind can restore, each with the call that replaced it, in call order.
    pub(crate) replaced_states: Vec<(CallNumber, Option<Box<Payload>>)>,
}

/// The calls that one `branches_lost` entry spans.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct DecidedRace {
    pub(crate) first_lost: CallNumber,
    /// The call that recorded the loss, and waits for the undos.
    pub(crate) decided_by: CallNumber,
}

impl Run {
    /// Returns the ranges of rewound calls, which a replay of the body skips.
    #[doc(hidden)]
    pub fn withdrawn(&self) -> &[Range<u32>] {
        &self.optional().rewinds.withdrawn
    }

    /// Returns whether a rewind withdrew this call.
    #[doc(hidden)]
    pub fn is_rewound(&self, call: CallNumber) -> bool {
        self.withdrawn().iter().any(|calls| calls.contains(&call.0))
    }

    /// Returns whether a rewind is still undoing steps.
    #[doc(hidden)]
    pub fn is_rewinding(&self) -> bool {
        self.withdrawn().last().is_some_and(|calls| self.index.undos.contains(CallNumber(calls.end - 1)))
    }

    /// Returns whether call `from` or a later one has started a detached run.
    pub(crate) fn has_started_a_run(&self, from: CallNumber) -> bool {
        let is_detached_start = |call: &CallState| match call {
            CallState::Value(value) => matches!(value.kind(), ValueKind::DetachedStart(_)),
            _ => false,
        };
        let mut calls = (0..).zip(&self.calls).skip(from.0 as usize);
        calls.any(|(number, call)| is_detached_start(call) && !self.is_rewound(CallNumber(number)))
    }

    /// Returns whether the step `call` was undone after the call `since` had started.
    pub(crate) fn was_undone_since(&self, call: CallNumber, since: CallNumber) -> bool {
        self.record(call).undone_before.is_some_and(|next_call| next_call > since)
    }

    /// Returns the reason why the run's state prevents a rewind to `to`, regardless of its steps' contracts.
    pub(crate) fn prevents_rewind(&self, to: CallNumber) -> Option<&'static str> {
        self.rewind_refusal(to, self.past_pivot())
    }

    pub(in crate::journal) fn rewind_refusal(&self, to: CallNumber, is_past_pivot: bool) -> Option<&'static str> {
        if self.ended().is_some() {
            Some("it has ended")
        } else if self.step(to).is_none() || self.has_lost(to) {
            Some("that call is not a step, or it was withdrawn")
        } else if is_past_pivot {
            Some("it is past its pivot, and can only go forward")
        } else if self.phase != RunPhase::Forward || self.cancel.is_some() {
            Some("it is already undoing all of its effects")
        } else if self.held.is_some() {
            Some("it has completed, and only its parent can have it undone")
        } else if self.open_review().is_some() {
            Some("a review is open: settle that first")
        } else if self.open_undos().next().is_some() {
            Some("it is undoing a step: wait until that is done")
        } else if self.is_concurrent_with_earlier_call(to) {
            Some("that step runs concurrently with an earlier call: rewind to the first of the concurrent steps")
        } else {
            None
        }
    }

    /// Returns whether an earlier call has no result yet, or has lost a race that was still open at this call.
    fn is_concurrent_with_earlier_call(&self, call: CallNumber) -> bool {
        let earlier_calls = self.calls.get(..call.0 as usize).unwrap_or_default();
        let races = &self.optional().rewinds.races;
        earlier_calls.iter().any(|earlier| earlier.settled().is_none())
            || races.iter().any(|race| race.first_lost < call && call <= race.decided_by)
    }
}
