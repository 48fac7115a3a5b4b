//! The indexes of a run's calls, which keep the cost of a decision independent of the length and the width of the run.

use super::{CallState, Run, StepState, WaitState};
use crate::journal::entries::Phase;
use crate::run::{CallNumber, Timestamp};
use crate::sorted::Sorted;

/// The calls of a run, grouped by what a decision needs to know. `fold::index` maintains it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Index {
    // Steps and children.
    /// Steps whose outcome is not known.
    pub(crate) open: Sorted<CallNumber>,
    /// Applied steps that an unwind may still have to handle, in order of completion.
    pub(crate) applied: Sorted<(u64, CallNumber)>,
    /// Steps with an attempt that has no recorded end.
    pub(crate) running: Sorted<CallNumber>,
    /// The same steps, in one non-empty set per name.
    pub(crate) running_by_name: Vec<Sorted<CallNumber>>,
    /// See `Run::idle_steps`.
    pub(crate) idle: Sorted<CallNumber>,
    /// The idle steps that wait for their first attempt, in one non-empty set per name.
    pub(crate) queued: Vec<Sorted<CallNumber>>,
    /// The other idle steps.
    pub(crate) unqueued_idle: Sorted<CallNumber>,
    /// The open children that only a report can move on, in one non-empty set per saga. None is withdrawn.
    pub(crate) awaited: Vec<Sorted<CallNumber>>,
    /// The unsettled children that were recalled and have not ended.
    pub(crate) recalled: Sorted<CallNumber>,
    /// Irreversible steps with a confirmed or possible effect.
    pub(crate) pivots: Sorted<CallNumber>,

    // Other calls.
    /// Waits that have not ended.
    pub(crate) waits: Sorted<CallNumber>,
    /// The calls that wait for undos outside an unwind: calls of `undo`, and the calls that withdraw other calls.
    pub(crate) undos: Sorted<CallNumber>,

    // Calls of any kind.
    /// The calls that were withdrawn: see `Run::has_lost`.
    pub(crate) lost: Sorted<CallNumber>,
    /// See `Run::settled_calls`.
    pub(crate) settled: Vec<CallNumber>,

    // Times. After a restore, a recovery trusts only what was written before its lost period.
    /// The entry that started each call, by call number.
    pub(crate) call_times: Vec<Written>,
    /// The entry that gave each call in `settled` its result.
    pub(crate) result_times: Vec<Written>,
    /// The entry `unwind_started`, if any.
    pub(crate) unwind_time: Option<Written>,
    /// The entry `held`, if any.
    pub(crate) hold_time: Option<Written>,

    // The run as a whole.
    /// Whether the journal has a `taken_over` entry.
    pub(crate) has_takeovers: bool,
    /// Whether a call has started while another one was open.
    pub(crate) has_branched: bool,
    /// The highest number in `Run::inbox_taken`.
    pub(crate) last_taken: u64,
    /// The sum of `CallState::size`.
    pub(crate) size: usize,
}

/// The position of an entry in the journal, and its time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Written {
    pub(crate) sequence: u64,
    pub(crate) time: Timestamp,
}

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

    /// Returns the idle steps that wait for their first attempt, by name and in call order.
    pub(crate) fn queued_steps(&self) -> impl Iterator<Item = (&str, &[CallNumber])> {
        self.with_names(&self.index.queued)
    }

    /// Returns the idle steps that [`Run::queued_steps`] leaves out.
    pub(crate) fn unqueued_idle_steps(&self) -> &[CallNumber] {
        self.index.unqueued_idle.as_slice()
    }

    /// Adds the name of its step to each set of an index by name.
    fn with_names<'a>(&'a self, sets: &'a [Sorted<CallNumber>]) -> impl Iterator<Item = (&'a str, &'a [CallNumber])> {
        sets.iter().filter_map(|calls| {
            let first = self.step(calls.iter().next()?)?;
            Some((first.step.as_str(), calls.as_slice()))
        })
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

    /// Returns how many calls of this step have an attempt with no recorded end.
    pub(crate) fn running_count_of(&self, step: &str) -> usize {
        match self.with_names(&self.index.running_by_name).find(|(name, _)| *name == step) {
            Some((_, calls)) => calls.len(),
            None => 0,
        }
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

    /// Returns whether a step or a wait has no result yet.
    pub(in crate::journal) fn has_open_call(&self) -> bool {
        self.open_steps().next().is_some() || self.open_waits().next().is_some()
    }

    /// Returns whether an irreversible effect exists, may exist, or was skipped. Such a run cannot unwind.
    pub fn past_pivot(&self) -> bool {
        !self.index.pivots.is_empty()
    }

    /// Returns whether the body has passed a pivot. Until then, the pivot may fail, and the run then unwinds.
    #[doc(hidden)]
    pub fn has_confirmed_pivot(&self) -> bool {
        self.index.pivots.iter().any(|call| self.has_passed(call))
    }

    /// Like [`Run::past_pivot`], but ignores the pivots whose evidence was consumed. Releases up to 0.1.2 did that, so
    /// the fold must accept their unwinds and rewinds.
    pub(in crate::journal) fn has_unconsumed_pivot(&self) -> bool {
        self.index.pivots.iter().filter_map(|call| self.step(call)).any(|step| step.consumed_by.is_none())
    }

    /// Returns whether a call has started while another one was open.
    pub(crate) fn has_branched(&self) -> bool {
        self.index.has_branched
    }

    /// Like [`Run::past_pivot`], but ignores `call`.
    pub fn past_pivot_besides(&self, call: CallNumber) -> bool {
        self.index.pivots.iter().any(|pivot| pivot != call)
    }

    /// Returns the sequence number of the entry that started a call.
    pub(crate) fn start_sequence(&self, call: CallNumber) -> Option<u64> {
        Some(self.index.call_times.get(call.0 as usize)?.sequence)
    }

    /// Returns the sequence number of the entry that started the unwind.
    pub(crate) fn unwind_sequence(&self) -> Option<u64> {
        Some(self.index.unwind_time?.sequence)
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
}
