//! Folds a rewind, and simulates one on a copy of the run.
//!
//! The fold must accept the journals of earlier releases, so it rejects a rewind only if `Run` cannot represent it.
//! `decide::rewind` decides whether a rewind is safe, from the result of [`Run::simulate_undo`].

use super::entry_fields::By;
use super::state::{CallState, Run, RunPhase, ValueKind};
use crate::payload::Payload;
use crate::run::CallNumber;
use std::ops::Range;

impl Run {
    /// Returns the ranges of rewound calls, which a replay of the body skips.
    #[doc(hidden)]
    pub fn withdrawn(&self) -> &[Range<u32>] {
        self.rare.as_ref().map_or(&[], |rare| &rare.withdrawn)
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
        (0..).zip(&self.calls).skip(from.0 as usize).any(|(number, call)| {
            matches!(call, CallState::Value(value) if matches!(value.kind(), ValueKind::DetachedStart(_)))
                && !self.is_rewound(CallNumber(number))
        })
    }

    /// Returns whether the step `call` was undone after the call `since` had started.
    pub(crate) fn was_undone_since(&self, call: CallNumber, since: CallNumber) -> bool {
        self.rare.iter().flat_map(|rare| &rare.undone).any(|(undone, next)| *undone == call && *next > since)
    }

    /// Returns the reason why the run's state prevents a rewind to `to`, regardless of its steps' contracts.
    pub(crate) fn prevents_rewind(&self, to: CallNumber) -> Option<&'static str> {
        self.rewind_refusal(to, self.past_pivot())
    }

    fn rewind_refusal(&self, to: CallNumber, is_past_pivot: bool) -> Option<&'static str> {
        let earlier = self.calls.get(..to.0 as usize).unwrap_or_default();
        let races = self.rare.as_ref().map_or(&[][..], |rare| &rare.races);
        Some(match () {
            () if self.ended().is_some() => "it has ended",
            () if self.step(to).is_none() || self.has_lost(to) => "that call is not a step, or it was withdrawn",
            () if is_past_pivot => "it is past its pivot, and can only go forward",
            () if self.phase != RunPhase::Forward || self.cancel.is_some() => {
                "it is already undoing all of its effects"
            }
            () if self.held.is_some() => "it has completed, and only its parent can have it undone",
            () if self.open_review().is_some() => "a review is open: settle that first",
            () if self.open_undos().next().is_some() => "it is undoing a step: wait until that is done",
            () if earlier.iter().any(|call| call.settled().is_none())
                || races.iter().any(|(first, decided)| *first < to && to <= *decided) =>
            {
                "that step runs concurrently with an earlier call: rewind to the first of the concurrent steps"
            }
            () => return None,
        })
    }

    /// Returns a copy of the run in which call `from` and all later calls are undone. Assumes that every effect in
    /// doubt exists, and that every undo succeeds.
    pub(crate) fn simulate_undo(&self, from: CallNumber, has_undo: impl Fn(&str) -> bool) -> Result<Run, &'static str> {
        let mut copy = self.clone();
        for (call, _) in self.open_steps().filter(|(call, step)| *call >= from && step.may_have_an_effect()) {
            copy.step_done(call, Payload::from_bytes(*b"null"), By::Reply)?;
            copy.reindex(call);
        }
        loop {
            let next = copy.unsettled_steps().rfind(|(call, step)| *call >= from && step.output().is_some());
            let Some((call, step)) = next else { return Ok(copy) };
            if has_undo(&step.step) {
                copy.step_undone(call, By::Reply)?;
            } else {
                copy.step_mut(call)?.kept = true;
            }
            copy.reindex(call);
        }
    }

    pub(super) fn rewind(&mut self, call: CallNumber, to: CallNumber) -> Result<(), &'static str> {
        self.rewind_refusal(to, self.has_unconsumed_pivot()).map_or(Ok(()), Err)?;
        self.is_next(call)?;
        self.withdraw(call, &(to.0..call.0).map(CallNumber).collect::<Vec<CallNumber>>())?;
        self.rare().withdrawn.push(to.0..call.0 + 1);
        self.restore_published_state(to);
        Ok(())
    }
}
