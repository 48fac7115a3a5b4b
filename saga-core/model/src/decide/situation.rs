//! The questions that many rules ask of a [`Situation`].

use crate::contract::StepContract;
use crate::decide::inbox::answers;
use crate::decide::{Command, Next, Situation};
use crate::definition::Definition;
use crate::journal::{Cause, Phase, Run, RunPhase, StepState};
use crate::run::{CallNumber, Timestamp};

/// Returns the reason to stop forward work: an accepted cancel or the deadline. Neither applies past the pivot.
pub(super) fn stop_cause(run: &Run, now: Timestamp) -> Option<Cause> {
    if run.past_pivot() {
        return None;
    }
    if let Some((by, reason)) = run.cancel.as_deref() {
        return Some(Cause::Cancelled { by: by.clone(), reason: reason.clone() });
    }
    // The deadline limits forward work, and a held child has none left.
    let has_work_left = run.held.is_none();
    if has_work_left && run.deadline.is_some_and(|deadline| deadline <= now) {
        return Some(Cause::DeadlineExceeded);
    }
    None
}

impl Situation<'_> {
    /// Returns the step's contract, or `Next::Diverged` if the definition does not have the step.
    pub(super) fn contract(&self, step: &StepState) -> Result<&'static StepContract, Next> {
        let Definition { name, version, .. } = self.definition;
        let unknown = || Next::Diverged(format!("step `{}` of the journal is unknown in {name} v{version}", step.step));
        self.definition.step(&step.step).ok_or_else(unknown)
    }

    /// Returns the reason to stop forward work now, if any.
    pub(super) fn stop_cause(&self) -> Option<Cause> {
        stop_cause(self.run, self.now)
    }

    /// Calls `proceed` if `instant` has passed or is `None`. Otherwise waits for it.
    pub(super) fn not_before(&self, instant: Option<Timestamp>, proceed: impl FnOnce() -> Next) -> Next {
        match self.wait_until(instant) {
            Some(wait) => wait,
            None => proceed(),
        }
    }

    /// Returns a wait if `instant` is in the future. The run's deadline ends that wait early.
    pub(super) fn wait_until(&self, instant: Option<Timestamp>) -> Option<Next> {
        let instant = instant?;
        if instant <= self.now {
            return None;
        }
        Some(Next::Suspend { until: self.with_deadline(Some(instant)) })
    }

    /// Returns the earlier of `until` and the run's deadline, if that can still stop the run.
    pub(super) fn with_deadline(&self, until: Option<Timestamp>) -> Option<Timestamp> {
        // A restored run looks a step up before it stops at its deadline. A time in the past would end that wait at once.
        let is_ahead = self.run.deadline > Some(self.now);
        let can_be_stopped = is_ahead && self.run.phase == RunPhase::Forward && !self.run.past_pivot();
        match (until, self.run.deadline) {
            (Some(until), Some(deadline)) if can_be_stopped => Some(until.min(deadline)),
            (None, deadline) if can_be_stopped => deadline,
            _ => until,
        }
    }

    /// Returns the first unfinished attempt that is not in flight on this worker.
    pub(super) fn lost_attempt(&self) -> Option<(CallNumber, Phase)> {
        // Every attempt in flight is unfinished, so equal counts mean that none is lost.
        if self.under_way.len() == self.run.running_count() {
            return None;
        }
        self.run.running().find(|(call, _)| self.under_way.binary_search(call).is_err())
    }

    /// Returns the worker's name, or `None` in the usual case that the same worker made the previous attempt.
    pub(super) fn worker_if_changed(&self) -> Option<String> {
        if self.run.worker.as_deref() == Some(self.worker) { None } else { Some(self.worker.to_owned()) }
    }

    /// Returns whether an inbox item waits for the attempts in flight to end.
    pub(super) fn has_pending_command(&self) -> bool {
        self.inbox.iter().any(|item| match item.command {
            Command::Cancel { .. } => !self.run.past_pivot(),
            Command::Decide { .. } => !answers::is_left_to_its_wait(self, item),
            _ => {
                let only_wakes = item.directive().is_some_and(|directive| directive.only_wakes());
                item.is_directive() && !only_wakes
            }
        })
    }

    /// Returns the time at which this inbox item arrived.
    pub(super) fn arrival_of(&self, item: u64) -> Option<Timestamp> {
        let position = self.inbox.iter().position(|known| known.number == item)?;
        self.arrived.get(position).copied()
    }
}
