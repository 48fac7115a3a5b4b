//! Maintains and reads the indexes of a run's calls, which keep the cost of a decision independent of the
//! length and the width of the run.

use super::entry_fields::Phase;
use super::index_fields::Index;
use super::state::{CallState, Run, StepState, StepStatus, WaitState};
use crate::run::CallNumber;
use crate::sorted::Sorted;

impl Run {
    fn with_step(&self, call: CallNumber) -> Option<(CallNumber, &StepState)> {
        Some((call, self.step(call)?))
    }

    /// Returns the steps whose outcome is not known, in call order. Only concurrent branches have more than one.
    pub fn open_steps(&self) -> impl DoubleEndedIterator<Item = (CallNumber, &StepState)> {
        self.index.open.iter().filter_map(|call| self.with_step(call))
    }

    /// Returns the open steps that are not withdrawn, and wait neither for an attempt nor for a child's report.
    pub(crate) fn idle_steps(&self) -> &[CallNumber] {
        self.index.idle.as_slice()
    }

    /// Returns, for each saga, the first child that is not withdrawn and whose first report the run waits for.
    pub(crate) fn first_awaited_children(&self) -> impl Iterator<Item = CallNumber> {
        self.index.awaited.iter().filter_map(|calls| calls.iter().next())
    }

    /// Returns the unsettled children that were recalled and have not ended.
    pub(crate) fn recalled_children(&self) -> impl Iterator<Item = (CallNumber, &StepState)> {
        self.index.recalled.iter().filter_map(|call| self.with_step(call))
    }

    /// Returns the calls that have a result, in the order in which they got it. The list only grows.
    pub(crate) fn settled_calls(&self) -> &[CallNumber] {
        &self.index.settled
    }

    /// Returns the steps that an unwind may still have to handle, in order of completion, followed by the open steps.
    pub fn unsettled_steps(&self) -> impl DoubleEndedIterator<Item = (CallNumber, &StepState)> {
        self.index.applied.iter().filter_map(|(_, call)| self.with_step(call)).chain(self.open_steps())
    }

    /// Returns the attempts that have no recorded end, in call order.
    pub fn running(&self) -> impl Iterator<Item = (CallNumber, Phase)> {
        self.index.running.iter().filter_map(|call| Some((call, self.step(call)?.running()?)))
    }

    pub(crate) fn running_count(&self) -> usize {
        self.index.running.as_slice().len()
    }

    /// Returns whether any attempt has no recorded end.
    pub fn is_attempting(&self) -> bool {
        !self.index.running.is_empty()
    }

    /// Returns the waits that have not ended, in call order.
    pub fn open_waits(&self) -> impl Iterator<Item = (CallNumber, &WaitState)> {
        self.index.waits.iter().filter_map(|call| match self.calls.get(call.0 as usize) {
            Some(CallState::Wait(wait)) => Some((call, &**wait)),
            _ => None,
        })
    }

    /// Returns whether an irreversible effect exists or may exist. Such a run cannot unwind.
    pub fn past_pivot(&self) -> bool {
        !self.index.pivots.is_empty()
    }

    /// Like [`Run::past_pivot`], but ignores the pivots whose evidence was consumed. Releases up to 0.1.2 did that, so
    /// the fold must accept their unwinds and rewinds.
    pub(super) fn has_unconsumed_pivot(&self) -> bool {
        self.index.pivots.iter().filter_map(|call| self.step(call)).any(|step| step.consumed_by.is_none())
    }

    pub(crate) fn has_branched(&self) -> bool {
        self.index.has_branched
    }

    /// Like [`Run::past_pivot`], but ignores `call`.
    pub fn past_pivot_besides(&self, call: CallNumber) -> bool {
        self.index.pivots.iter().any(|pivot| pivot != call)
    }

    /// Returns whether the run has consumed this inbox item.
    #[doc(hidden)]
    pub fn has_taken(&self, item: u64) -> bool {
        item <= self.index.last_taken && self.inbox_taken.contains(&item)
    }

    /// Returns the approximate size in memory of the inputs and the calls, in bytes.
    #[doc(hidden)]
    pub fn size(&self) -> usize {
        self.inputs.bytes().len() + self.index.size
    }

    /// Updates the indexes for a call that the entry being applied has changed.
    pub(super) fn reindex(&mut self, call: CallNumber) {
        let Some(state) = self.calls.get(call.0 as usize) else { return };
        let index = &mut self.index;
        if state.settled() == Some(self.length + 1) {
            index.settled.push(call);
        }
        match state {
            CallState::Step(step) => index.update_step(call, step, &self.calls),
            CallState::Wait(wait) => index.waits.set(call, wait.ended.is_none()),
            CallState::Value(value) => index.undos.set(call, value.settled().is_none()),
        }
    }
}

impl Index {
    fn update_step(&mut self, call: CallNumber, step: &StepState, calls: &[CallState]) {
        let (is_open, is_running) = (step.status == StepStatus::Open, step.running().is_some());
        self.open.set(call, is_open);
        if let Some(settled) = step.settled {
            self.applied.set((settled, call), step.is_unsettled());
        }
        self.running.set(call, is_running);
        let may_exist = step.may_have_an_effect() || step.forward.running || step.consumed_by.is_some();
        self.pivots.set(call, step.pivot && may_exist);
        let is_wanted = is_open && !is_running && !self.lost.contains(call);
        let only_waits = step.child.is_some() && step.forward.last.is_none();
        self.idle.set(call, is_wanted && !only_waits);
        if let Some(child) = step.child {
            self.recalled.set(call, child.recalled && !child.gone && step.is_unsettled());
            self.set_awaited(call, &step.step, is_wanted && only_waits, calls);
        }
    }

    fn set_awaited(&mut self, call: CallNumber, saga: &str, is_awaited: bool, calls: &[CallState]) {
        let is_same_saga = |other: CallNumber| match calls.get(other.0 as usize) {
            Some(CallState::Step(other)) => other.step == saga,
            _ => false,
        };
        match self.awaited.iter_mut().find(|set| set.iter().next().is_some_and(is_same_saga)) {
            Some(set) => set.set(call, is_awaited),
            None if is_awaited => self.awaited.push(Sorted::One(call)),
            None => {}
        }
        self.awaited.retain(|set| !set.is_empty());
    }
}
