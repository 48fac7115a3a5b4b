//! Folds the entries about parents and children. A child's report determines the status of the parent's call.
//! `decide::children` explains how a child is held, recalled and released.

use super::Rejection;
use crate::contract::Class;
use crate::exchange::{Code, StepErrorRecord};
use crate::journal::entries::{By, ChildReport, End, Entry, RecoveryEvent};
use crate::journal::state::{ChildState, Leftover, Run, RunPhase, StepState, StepStatus};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};

/// The run as a parent.
impl Run {
    /// Rejects an entry that is about a child, but is valid only for a step.
    ///
    /// A child has no attempts and no checks. If it has ended without a result, only an operator can supply the outcome
    /// of the parent's call.
    pub(super) fn admit_for_child_call(&self, entry: &Entry) -> Result<(), Rejection> {
        let Some(step) = entry.call().and_then(|call| self.step(call)) else { return Ok(()) };
        let Some(child) = step.child else { return Ok(()) };
        let is_open = step.status == StepStatus::Open;
        let is_valid = match entry {
            Entry::ChildRecalled { .. } | Entry::ChildReported { .. } | Entry::ReviewOpened { .. } => true,
            Entry::Recovery(RecoveryEvent::ChildCaughtUp { .. } | RecoveryEvent::ChildHasSameOutcome { .. }) => true,
            Entry::StepDone { by, .. } => child.gone && is_open && *by == By::Person,
            Entry::StepFailed { .. } => child.gone && is_open,
            Entry::Undone { by, .. } => child.gone && !is_open && *by == By::Person,
            _ => false,
        };
        if is_valid { Ok(()) } else { Err("the entry is not valid for a child") }
    }

    pub(super) fn recall_child(&mut self, call: CallNumber) -> Result<(), Rejection> {
        if self.goes_forward(call) && self.record(call).leftover != Some(Leftover::Undo) {
            return Err("only an unwind, or a lost race, recalls a child");
        }
        let step = self.step_mut(call)?;
        step.require_undoable()?;
        match &mut step.child {
            Some(child) if !child.recalled && !child.gone => child.recalled = true,
            _ => return Err("there is no such child to recall"),
        }
        Ok(())
    }

    pub(super) fn take_child_report(
        &mut self,
        call: CallNumber,
        item: u64,
        report: &ChildReport,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        let sequence = self.next_sequence();
        let step = self.step_mut(call)?;
        let Some(child) = step.child else { return Err("the call is not a child") };
        if child.gone {
            return Err("that child has ended already");
        }
        let is_open = step.status == StepStatus::Open;
        match report {
            ChildReport::Completed { output } if is_open => self.complete_step(call, output.clone(), By::Reply)?,
            ChildReport::Completed { .. } => return Err("that child has completed already"),
            ChildReport::Refused { error } if is_open => {
                step.fail_child(StepErrorRecord::Failed(error.clone()), sequence)
            }
            ChildReport::Cancelled { why } if is_open => {
                step.fail_child(StepErrorRecord::Unanswered(why.clone()), sequence)
            }
            // The child had completed, and has undone its effects since.
            ChildReport::Refused { .. } | ChildReport::Cancelled { .. } => {
                step.require_undoable()?;
                step.undone = Some(By::Reply);
                step.mark_child_gone();
            }
            ChildReport::Abandoned { by } => step.abandon_child(child.run, by, at),
        }
        self.inbox_taken.push(item);
        Ok(())
    }
}

/// The run as a child.
impl Run {
    /// Rejects the entries that a held run cannot have: it starts no calls, and completes only after its release.
    pub(super) fn admit_while_held(&self, entry: &Entry) -> Result<(), Rejection> {
        if self.held.is_none() {
            return Ok(());
        }
        let is_valid = match entry {
            Entry::StepIntended { .. } | Entry::WaitStarted { .. } | Entry::ValueDrawn { .. } => false,
            Entry::Ended { end: End::Completed { .. } } => self.released,
            _ => true,
        };
        if is_valid { Ok(()) } else { Err("the body has returned, and the parent has not released the run") }
    }

    pub(super) fn hold_for_parent(&mut self, output: &Payload) -> Result<(), Rejection> {
        if !self.parent.is_some_and(|parent| parent.holds) || self.past_pivot() {
            return Err("the run is not a child that can be held");
        }
        if self.phase != RunPhase::Forward || self.held.is_some() || self.has_open_call() {
            return Err("the body cannot return here");
        }
        self.held = Some(output.clone());
        Ok(())
    }

    pub(super) fn take_release(&mut self, item: u64) {
        self.inbox_taken.push(item);
        self.released = true;
    }
}

impl StepState {
    /// Records that the child has ended without completing, and has undone its effects.
    fn fail_child(&mut self, error: StepErrorRecord, sequence: u64) {
        self.status = StepStatus::Failed { error };
        self.settled = Some(sequence);
        self.mark_child_gone();
    }

    /// Records that an operator has abandoned the child, so that any of its effects may remain. If the child had not
    /// completed, the call is in doubt. Otherwise, its undo has failed.
    fn abandon_child(&mut self, child: RunId, by: &str, at: Timestamp) {
        let message = format!("the child (run {child}) was abandoned by {by}");
        let report = Code::ChildAbandoned.report(Class::Unknown, message);
        self.mark_child_gone();
        if self.status == StepStatus::Open {
            self.forward.last = Some(Box::new((report.clone(), None)));
            self.start_doubt(at, report);
        } else {
            self.undo.last = Some(Box::new((report, None)));
        }
    }

    fn mark_child_gone(&mut self) {
        self.child = self.child.map(|child| ChildState { gone: true, ..child });
    }
}
