//! Folds what people and the other side do to a run from outside: a pause, the way back to a step, and reports of effects.
//!
//! Decides to which steps a run can go back: those behind which everything can be taken back without touching what came before.

use super::amount::Amount;
use super::state::{CallState, Rare, Run, RunPhase, StepStatus};
use crate::run::{CallNumber, Timestamp};
use std::ops::Range;

impl Run {
    pub(super) fn rare(&mut self) -> &mut Rare {
        self.rare.get_or_insert_default()
    }

    /// Who paused the run and why, while it is paused.
    pub fn paused(&self) -> Option<(&str, &str)> {
        let (by, why) = self.rare.as_ref()?.paused.as_ref().filter(|_| self.ended().is_none())?;
        Some((by, why))
    }

    /// What the effect of a call is worth, if its step says so.
    pub fn amount(&self, call: CallNumber) -> Option<&Amount> {
        let amounts = &self.rare.as_ref()?.amounts;
        amounts.binary_search_by_key(&call, |(call, _)| *call).ok().map(|place| &amounts[place].1)
    }

    /// The numbers of calls that a replay of the body passes over, because the run went back before them.
    pub(crate) fn withdrawn(&self) -> &[Range<u32>] {
        self.rare.as_ref().map_or(&[], |rare| &rare.withdrawn)
    }

    /// Whether it still undoes steps on its way back.
    pub(crate) fn is_going_back(&self) -> bool {
        self.withdrawn().last().is_some_and(|calls| self.index.undos.has(CallNumber(calls.end - 1)))
    }

    /// When the undo of a call was last attempted, or marked as done.
    pub(crate) fn undo_began(&self, call: CallNumber) -> Option<Timestamp> {
        self.rare.as_ref()?.undos.iter().rfind(|(of, _)| *of == call).map(|(_, at)| *at)
    }

    /// Why the run cannot go back to this call, if it cannot. What its steps declare is not looked at.
    pub(crate) fn hinders_going_back(&self, to: CallNumber) -> Option<&'static str> {
        let (earlier, later) = self.calls.split_at_checked(to.0 as usize).unwrap_or_default();
        let is_of_earlier = |call: &CallState| match call {
            CallState::Value(value) => value.undoes().is_some_and(|undone| undone < to),
            _ => false,
        };
        let has_started_a_run = |(number, call): (u32, &CallState)| {
            let is_start = matches!(call, CallState::Value(value) if value.kind.starts_with(&super::start_of("")));
            is_start && !self.withdrawn().iter().any(|calls| calls.contains(&number))
        };
        let races = self.rare.as_ref().map_or(&[][..], |rare| &rare.races);
        Some(match () {
            () if self.ended().is_some() => "it has ended",
            () if self.step(to).is_none() || self.has_lost(to) => "that call is no step that still counts",
            () if self.past_pivot() => "it is past its pivot, and can only go forward",
            () if self.phase != RunPhase::Forward || self.cancel.is_some() => "it undoes all of its effects already",
            () if self.held.is_some() => "it has completed, and only its parent can have it undone",
            () if self.open_review().is_some() => "a review is open: settle that first",
            () if self.index.undos.iter().next().is_some() => "it is undoing a step: wait until that is done",
            () if earlier.iter().any(|call| call.settled().is_none())
                || races.iter().any(|(first, decided)| *first < to && to <= *decided) =>
            {
                "that step stands beside an earlier call: go back to the first step of those that go on side by side"
            }
            () if later.iter().any(is_of_earlier) => "it has undone an earlier step since: go back to that step",
            () if (to.0..).zip(later).any(has_started_a_run) => {
                "it has started another run since, which would be started twice"
            }
            () => return None,
        })
    }

    /// Whether a call from `to` on has consumed an earlier effect, and does not give it back because it has no undo.
    pub(crate) fn keeps_earlier_effects(&self, to: CallNumber, has_undo: impl Fn(&str) -> bool) -> bool {
        let consumers = self.steps().filter(|(call, _)| *call < to).filter_map(|(_, step)| step.consumed_by);
        consumers.filter(|by| *by >= to).filter_map(|by| self.step(by)).any(|step| !has_undo(&step.step))
    }

    pub(super) fn go_back(&mut self, call: CallNumber, to: CallNumber) -> Result<(), &'static str> {
        self.hinders_going_back(to).map_or(Ok(()), Err)?;
        self.is_next(call)?;
        self.withdraw(call, &(to.0..call.0).map(CallNumber).collect::<Vec<CallNumber>>())?;
        self.rare().withdrawn.push(to.0..call.0 + 1);
        Ok(())
    }

    pub(super) fn value(&mut self, call: CallNumber, amount: &Amount) -> Result<(), &'static str> {
        if call.0 as usize + 1 != self.calls.len() || self.step(call).is_none() || self.amount(call).is_some() {
            return Err("only a step that has just begun gets an amount");
        }
        self.rare().amounts.push((call, amount.clone()));
        Ok(())
    }

    /// A report ends a doubt only where nothing else is left to say: the other entries of its commit settle the step.
    pub(super) fn hear(&mut self, call: CallNumber, applied: bool) -> Result<(), &'static str> {
        let is_asked = self.open_review().is_some();
        let step = self.step_mut(call)?;
        if !applied && !is_asked && step.status == StepStatus::Open && !step.is_being_neutralised() {
            step.doubt = None;
        }
        Ok(())
    }
}
