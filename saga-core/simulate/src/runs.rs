//! A snapshot of all runs of an execution, and their relationships.

use super::choice::event::{Event, Kind};
use saga_model::journal::{CallState, Phase, Run, RunPhase, ValueKind, WaitKind};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::RunRow;
use saga_store::rules::original_key;
use std::ops::Deref;
use std::sync::Arc;

#[derive(Debug, Clone)]
pub(crate) struct RunSnapshot {
    pub(crate) position: usize,
    pub(crate) row: RunRow,
    pub(crate) run: Arc<Run>,
}

impl Deref for RunSnapshot {
    type Target = Run;
    fn deref(&self) -> &Run {
        &self.run
    }
}

impl RunSnapshot {
    pub(crate) fn is_open(&self) -> bool {
        self.ended().is_none()
    }

    pub(crate) fn is_forward(&self) -> bool {
        self.phase == RunPhase::Forward
    }

    pub(crate) fn event(&self, kind: Kind) -> Event {
        kind.of(self.position)
    }
}

/// The explored run, followed by the others in start order. Includes archived runs.
#[derive(Debug)]
pub(crate) struct Runs(pub(crate) Vec<RunSnapshot>);

impl Deref for Runs {
    type Target = [RunSnapshot];
    fn deref(&self) -> &[RunSnapshot] {
        &self.0
    }
}

impl Runs {
    pub(crate) fn by_id(&self, id: RunId) -> Option<&RunSnapshot> {
        self.iter().find(|run| run.id == id)
    }

    /// Iterates over the run and its ancestors.
    pub(crate) fn lineage(&self, id: RunId) -> impl Iterator<Item = &RunSnapshot> {
        std::iter::successors(self.by_id(id), |run| self.by_id(run.parent?.run))
    }

    /// Iterates over the run and its earlier turns.
    pub(crate) fn turns_back_from(&self, id: RunId) -> impl Iterator<Item = &RunSnapshot> {
        std::iter::successors(self.by_id(id), |turn| self.by_id(turn.previous_turn?))
    }

    /// Iterates over the run and the runs that led to it: parents, earlier turns, and those that detached one.
    pub(crate) fn origins(&self, id: RunId) -> impl Iterator<Item = RunId> {
        std::iter::successors(Some(id), |id| {
            // The start key of a child or a detached run begins with the ID of the run that started it, and a colon.
            let run = self.by_id(*id)?;
            run.previous_turn.or_else(|| original_key(&run.row.key, run.id).split_once(':')?.0.parse().ok())
        })
    }

    /// Whether the run is `ancestor` or one of its descendants. Detached runs and later turns are not descendants.
    pub(crate) fn is_within(&self, id: RunId, ancestor: RunId) -> bool {
        self.lineage(id).any(|run| run.id == ancestor)
    }

    pub(crate) fn root(&self, id: RunId) -> RunId {
        self.lineage(id).last().map_or(id, |run| run.id)
    }

    /// Returns the first turn of the topmost ancestor, which identifies the family across turns.
    pub(crate) fn family(&self, id: RunId) -> RunId {
        self.turns_back_from(self.root(id)).last().map_or(id, |first| first.id)
    }

    /// Whether the family still relies on this call: neither the call nor an enclosing child run is being undone.
    pub(crate) fn relies_on(&self, id: RunId, call: CallNumber) -> bool {
        let mut calls = std::iter::successors(Some((id, call)), |(id, _)| {
            self.by_id(*id)?.parent.map(|parent| (parent.run, parent.call))
        });
        calls.all(|(id, call)| self.by_id(id).is_some_and(|run| keeps_call(run, call)))
    }

    /// Returns the chosen calls of a run, and recursively all calls of the children that they started.
    pub(crate) fn calls_below(
        &self,
        id: RunId,
        is_chosen: &dyn Fn(CallNumber) -> bool,
    ) -> Vec<(&RunSnapshot, CallNumber)> {
        let Some(run) = self.by_id(id) else { return Vec::new() };
        let mut calls = Vec::new();
        for call in (0..).map(CallNumber).take(run.calls.len()).filter(|call| is_chosen(*call)) {
            calls.push((run, call));
            if let Some(child) = run.step(call).and_then(|step| step.child) {
                calls.extend(self.calls_below(child.run, &|_| true));
            }
        }
        calls
    }
}

/// Whether the run has not begun to take back this call, by an unwind, a lost branch, an undo or a recall of its child.
fn keeps_call(run: &Run, call: CallNumber) -> bool {
    if run.cause.is_some() || run.has_lost(call) {
        return false;
    }
    let Some(step) = run.step(call) else { return false };
    let has_undo_begun = step.undone.is_some() || step.undo.started > 0;
    let is_recalled = step.child.is_some_and(|child| child.recalled);
    !has_undo_begun && !is_recalled
}

pub(crate) fn effect_key(run: &Run, call: CallNumber) -> String {
    run.key(call, Phase::Forward)
}

pub(crate) fn detached_by(run: &Run, call: CallNumber) -> Option<(&str, RunId)> {
    let CallState::Value(start) = run.calls.get(call.0 as usize)? else { return None };
    let ValueKind::DetachedStart(saga) = start.kind() else { return None };
    Some((saga, start.value.read().ok()?))
}

pub(crate) fn signal_waits(run: &Run) -> impl Iterator<Item = (CallNumber, &str)> {
    run.open_waits().filter_map(|(call, wait)| match &wait.kind {
        WaitKind::Signal { name, .. } => Some((call, name.as_str())),
        WaitKind::Sleep { .. } => None,
    })
}

/// Returns all times at which the journal makes the run due.
pub(crate) fn timers(run: &Run) -> impl Iterator<Item = Timestamp> {
    let waits = run.open_waits().map(|(_, wait)| wait.until);
    let retries = run.unsettled_steps().flat_map(|(_, step)| [step.forward.again, step.check.again, step.undo.again]);
    let lost_requests = run.unsettled_steps().map(|(call, _)| run.request_may_arrive_until(call));
    waits.chain(retries).chain(lost_requests).chain([run.deadline, run.delayed_until]).flatten()
}
