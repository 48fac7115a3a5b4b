//! A snapshot of all runs of a schedule, and how they are related.

use saga_engine::key_of;
use saga_model::journal::{CallState, Phase, Run, RunPhase, StepState, ValueKind};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::RunRow;
use std::ops::Deref;
use std::sync::Arc;

/// One run: its journal, folded, and its row.
#[derive(Debug, Clone)]
pub(crate) struct Stored {
    pub(crate) row: RunRow,
    pub(crate) run: Arc<Run>,
}

impl Deref for Stored {
    type Target = Run;
    fn deref(&self) -> &Run {
        &self.run
    }
}

impl Stored {
    pub(crate) fn is_open(&self) -> bool {
        self.ended().is_none()
    }

    pub(crate) fn is_forward(&self) -> bool {
        self.phase == RunPhase::Forward
    }
}

/// The explored run first, then the others in the order of their start. Archived runs are among them.
#[derive(Debug)]
pub(crate) struct Runs(pub(crate) Vec<Stored>);

impl Deref for Runs {
    type Target = [Stored];
    fn deref(&self) -> &[Stored] {
        &self.0
    }
}

impl Runs {
    pub(crate) fn by_id(&self, id: RunId) -> Option<&Stored> {
        self.iter().find(|run| run.id == id)
    }

    pub(crate) fn position(&self, id: RunId) -> usize {
        self.iter().position(|run| run.id == id).unwrap_or(0)
    }

    /// The run, its parent, and so on.
    pub(crate) fn lineage(&self, id: RunId) -> impl Iterator<Item = &Stored> {
        std::iter::successors(self.by_id(id), |run| self.by_id(run.parent?.run))
    }

    /// The run, the turn before it, and so on.
    pub(crate) fn turns_back_from(&self, id: RunId) -> impl Iterator<Item = &Stored> {
        std::iter::successors(self.by_id(id), |turn| self.by_id(turn.previous_turn?))
    }

    /// Whether the run is `ancestor` or one of its descendants. Detached runs and later turns are not.
    pub(crate) fn is_within(&self, id: RunId, ancestor: RunId) -> bool {
        self.lineage(id).any(|run| run.id == ancestor)
    }

    /// The first ancestor, which names the family.
    pub(crate) fn root(&self, id: RunId) -> RunId {
        self.lineage(id).last().map_or(id, |run| run.id)
    }

    /// The same across turns: the first turn of the first ancestor.
    pub(crate) fn family(&self, id: RunId) -> RunId {
        self.turns_back_from(self.root(id)).last().map_or(id, |first| first.id)
    }

    /// Whether the family still builds on this call: neither the call nor one of the calls above it is being undone.
    pub(crate) fn relies_on(&self, id: RunId, call: CallNumber) -> bool {
        let mut calls = std::iter::successors(Some((id, call)), |(id, _)| {
            self.by_id(*id)?.parent.map(|parent| (parent.run, parent.call))
        });
        calls.all(|(id, call)| {
            self.by_id(id).is_some_and(|run| {
                let is_kept = |step: &StepState| {
                    step.undone.is_none() && step.undo.started == 0 && !step.child.is_some_and(|child| child.recalled)
                };
                run.cause.is_none() && !run.has_lost(call) && run.step(call).is_some_and(is_kept)
            })
        })
    }

    /// The chosen calls of a run, and all calls of the children among them and of their descendants.
    pub(crate) fn calls_below(&self, id: RunId, is_chosen: &dyn Fn(CallNumber) -> bool) -> Vec<(&Stored, CallNumber)> {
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

/// The key under which the engine sends the effect of a call.
pub(crate) fn effect_key(run: &Run, call: CallNumber) -> String {
    let key = |step: &StepState| step.key.clone().unwrap_or_else(|| key_of(run.id, call, &step.step, Phase::Forward));
    run.step(call).map(key).unwrap_or_default()
}

/// The saga and the run that a call has started detached.
pub(crate) fn detached_by(run: &Run, call: CallNumber) -> Option<(&str, RunId)> {
    let CallState::Value(start) = run.calls.get(call.0 as usize)? else { return None };
    let ValueKind::DetachedStart(saga) = start.kind() else { return None };
    Some((saga, start.value.read().ok()?))
}

/// All instants at which the journal says that the run has something to do.
pub(crate) fn timers(run: &Run) -> impl Iterator<Item = Timestamp> {
    let waits = run.open_waits().map(|(_, wait)| wait.until);
    let retries = run.unsettled_steps().flat_map(|(_, step)| [step.forward.again, step.check.again, step.undo.again]);
    waits.chain(retries).chain([run.deadline, run.delayed_until]).flatten()
}
