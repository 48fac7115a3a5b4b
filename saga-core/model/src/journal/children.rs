//! Folds the entries about parents and children. A child's report determines the status of the parent's call.
//! `decide::children` explains how a child is held, recalled and released.

use super::catch_up::RecoveryEvent;
use super::entry::Entry;
use super::entry_fields::{By, ChildReport, End, Parent};
use super::state::{ChildState, Run, RunPhase, StepState, StepStatus};
use crate::contract::Class;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};

impl Run {
    /// Returns the parent if this run has completed and is waiting to be released.
    pub fn waits_for_parent(&self) -> Option<Parent> {
        self.parent.filter(|_| self.held.is_some() && self.phase == RunPhase::Forward)
    }

    /// Returns the children that are not known to have ended, each with the call that started it.
    #[doc(hidden)]
    pub fn live_children(&self) -> impl Iterator<Item = (CallNumber, RunId)> {
        self.steps().filter_map(|(call, step)| Some((call, step.child.filter(|child| !child.gone)?.run)))
    }

    /// Rejects entries that are invalid for a child call or a held run.
    ///
    /// A child has no attempts and no checks. If it has ended without a result, only an operator can supply the outcome
    /// of the parent's call. A held run starts no calls, and completes only after its parent has released it.
    pub(super) fn validate_for_child(&self, entry: &Entry) -> Result<(), &'static str> {
        let begins = matches!(entry, Entry::StepIntended { .. } | Entry::WaitStarted { .. } | Entry::ValueDrawn { .. });
        let completes = matches!(entry, Entry::Ended { end: End::Completed { .. } });
        if self.held.is_some() && (begins || completes && !self.released) {
            return Err("the body has returned, and the parent has not released the run");
        }
        let step = entry.call().and_then(|call| self.step(call));
        let Some((step, child)) = step.and_then(|step| Some((step, step.child?))) else { return Ok(()) };
        let open = step.status == StepStatus::Open;
        let is_valid = match entry {
            Entry::ChildRecalled { .. } | Entry::ChildReported { .. } | Entry::ReviewOpened { .. } => true,
            Entry::Recovery(RecoveryEvent::ChildCaughtUp { .. }) => true,
            Entry::StepDone { by, .. } => child.gone && open && *by == By::Person,
            Entry::StepFailed { .. } => child.gone && open,
            Entry::Undone { by, .. } => child.gone && !open && *by == By::Person,
            _ => false,
        };
        if is_valid { Ok(()) } else { Err("the entry is not valid for a child") }
    }

    pub(super) fn recall_child(&mut self, call: CallNumber) -> Result<(), &'static str> {
        if self.goes_forward(call) && !self.leftovers_to_undo().any(|leftover| leftover == call) {
            return Err("only an unwind, or a lost race, recalls a child");
        }
        let step = self.step_mut(call)?;
        step.can_be_undone()?;
        match &mut step.child {
            Some(child) if !child.recalled && !child.gone => child.recalled = true,
            _ => return Err("there is no such child to recall"),
        }
        Ok(())
    }

    pub(super) fn apply_child_report(
        &mut self,
        call: CallNumber,
        item: u64,
        report: &ChildReport,
        at: Timestamp,
    ) -> Result<(), &'static str> {
        let sequence = self.length + 1;
        let step = self.step_mut(call)?;
        let Some(child) = step.child else { return Err("the call is not a child") };
        if child.gone {
            return Err("that child has ended already");
        }
        let open = step.status == StepStatus::Open;
        let ended = ChildState { gone: true, ..child };
        let failed = |step: &mut StepState, error| {
            step.status = StepStatus::Failed { error };
            step.settled = Some(sequence);
            step.child = Some(ended);
        };
        match report {
            ChildReport::Completed { output } if open => self.step_done(call, output.clone(), By::Reply)?,
            ChildReport::Completed { .. } => return Err("that child has completed already"),
            ChildReport::Refused { error } if open => failed(step, StepErrorRecord::Failed(error.clone())),
            ChildReport::Cancelled { why } if open => failed(step, StepErrorRecord::Unanswered(why.clone())),
            ChildReport::Refused { .. } | ChildReport::Cancelled { .. } => {
                step.can_be_undone()?;
                step.undone = Some(By::Reply);
                step.child = Some(ended);
            }
            ChildReport::Abandoned { by } => {
                let message = format!("the child (run {}) was abandoned by {by}", child.run);
                let report = FailureReport::internal(Class::Unknown, "child_abandoned", message);
                step.child = Some(ended);
                if open {
                    step.forward.last = Some(Box::new((report.clone(), None)));
                    step.start_doubt(at, report);
                } else {
                    step.undo.last = Some(Box::new((report, None)));
                }
            }
        }
        self.inbox_taken.push(item);
        Ok(())
    }

    pub(super) fn hold(&mut self, output: &Payload) -> Result<(), &'static str> {
        if !self.parent.is_some_and(|parent| parent.holds) || self.past_pivot() {
            return Err("the run is not a child that can be held");
        }
        let open = self.open_steps().next().is_some() || self.open_waits().next().is_some();
        if self.phase != RunPhase::Forward || self.held.is_some() || open {
            return Err("the body cannot return here");
        }
        self.held = Some(output.clone());
        Ok(())
    }
}
