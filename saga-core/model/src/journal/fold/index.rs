//! Maintains the indexes of a run's calls.

use crate::journal::entries::Entry;
use crate::journal::state::{CallState, Index, Run, StepState, StepStatus, Written};
use crate::run::{CallNumber, Timestamp};
use crate::sorted::Sorted;

impl Run {
    /// Updates the indexes for a call that the entry being applied has changed.
    pub(super) fn reindex(&mut self, call: CallNumber) {
        let Some(state) = self.calls.get(call.0 as usize) else { return };
        if state.settled() == Some(self.next_sequence()) {
            self.index.settled.push(call);
        }
        match state {
            CallState::Step(step) => {
                self.index.update_step(call, step, &self.calls);
                self.index.pivots.set(call, self.prevents_unwind(call, step));
            }
            CallState::Wait(wait) => self.index.waits.set(call, wait.ended.is_none()),
            CallState::Value(value) => self.index.undos.set(call, value.settled().is_none()),
        }
    }

    /// Returns whether this step is a pivot that keeps the run from unwinding.
    fn prevents_unwind(&self, call: CallNumber, step: &StepState) -> bool {
        if !step.pivot {
            return false;
        }
        // A pivot also counts while a transactional attempt of it runs, and after a later step has consumed its
        // evidence.
        let may_exist = step.may_have_an_effect() || step.forward.running || step.consumed_by.is_some();
        // An operator skips the shipment of a paid order. The body continues as after its pivot, so the deadline must not
        // refund the order.
        let body_has_passed_it = self.has_passed(call) && step.undone.is_none();
        may_exist || body_has_passed_it
    }

    /// Records the time of each call and result that the entry has added, and that of an unwind, a review or a hold.
    pub(super) fn index_times(&mut self, entry: &Entry, at: Timestamp) {
        let written = Written { sequence: self.next_sequence(), time: at };
        self.index.call_times.resize(self.calls.len(), written);
        self.index.result_times.resize(self.index.settled.len(), written);
        match entry {
            Entry::UnwindStarted { .. } => self.index.unwind_time = Some(written),
            Entry::ReviewOpened { .. } => self.optional_mut().review_opened = Some(at),
            Entry::Held { .. } => self.index.hold_time = Some(written),
            _ => {}
        }
    }
}

impl Index {
    fn update_step(&mut self, call: CallNumber, step: &StepState, calls: &[CallState]) {
        let is_open = step.status == StepStatus::Open;
        let is_running = step.running().is_some();
        self.open.set(call, is_open);
        self.running.set(call, is_running);
        set_by_name(&mut self.running_by_name, call, &step.step, is_running, calls);
        if let Some(settled) = step.settled {
            self.applied.set((settled, call), step.is_unsettled());
        }

        let needs_outcome = is_open && !is_running && !self.lost.contains(call);
        // A child has a `last` failure only if it was abandoned, and then no further report will come.
        let waits_for_report = step.child.is_some() && step.forward.last.is_none();
        let is_idle = needs_outcome && !waits_for_report;
        let is_queued = step.is_queued() && !step.is_being_neutralised();
        self.idle.set(call, is_idle);
        set_by_name(&mut self.queued, call, &step.step, is_idle && is_queued, calls);
        self.unqueued_idle.set(call, is_idle && !is_queued);
        if let Some(child) = step.child {
            self.recalled.set(call, child.recalled && !child.gone && step.is_unsettled());
            set_by_name(&mut self.awaited, call, &step.step, needs_outcome && waits_for_report, calls);
        }
    }
}

/// Adds a call to the set of its step or saga, or removes it. The first call of a set shows which name the set is for.
fn set_by_name(sets: &mut Vec<Sorted<CallNumber>>, call: CallNumber, name: &str, present: bool, calls: &[CallState]) {
    let has_same_name = |other: CallNumber| match calls.get(other.0 as usize) {
        Some(CallState::Step(other)) => other.step == name,
        _ => false,
    };
    match sets.iter_mut().find(|set| set.iter().next().is_some_and(has_same_name)) {
        Some(set) => set.set(call, present),
        None if present => sets.push(Sorted::One(call)),
        None => {}
    }
    sets.retain(|set| !set.is_empty());
}
