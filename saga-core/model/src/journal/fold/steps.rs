//! Folds the intent and the outcome of a step, and the remote service's reports about it.

use super::Rejection;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::journal::entries::{Amount, By, Phase};
use crate::journal::state::{Attempts, CallState, ChildState, ReportedFailure, Run, RunPhase, StepState, StepStatus};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};

/// The fields of a `step_intended` entry that describe the step.
pub(super) struct Intent<'a> {
    pub(super) step: &'a str,
    pub(super) inputs: &'a Payload,
    pub(super) needs: &'a [CallNumber],
    pub(super) consumes: &'a [CallNumber],
    pub(super) pivot: bool,
    pub(super) transactional: bool,
    pub(super) child: Option<RunId>,
    pub(super) key: &'a Option<String>,
}

impl Run {
    /// Adds a step or a child. The intent of a step also starts its first attempt.
    pub(super) fn intend_step(&mut self, call: CallNumber, intent: Intent<'_>, at: Timestamp) -> Result<(), Rejection> {
        if self.phase != RunPhase::Forward {
            return Err("no forward work may begin during an unwind");
        }
        self.require_next_call(call)?;
        if !intent.needs.iter().chain(intent.consumes).all(|evidence| self.is_evidence(*evidence)) {
            return Err("the entry refers to evidence that does not exist");
        }
        let forward = match intent.child {
            // A child starts in the same commit as this entry, so it has no attempt that could be in doubt.
            Some(_) => Attempts::default(),
            None => Attempts { started: 1, running: true, ..Attempts::default() },
        };
        self.push_call(CallState::Step(Box::new(StepState {
            step: intent.step.to_owned(),
            inputs: intent.inputs.clone(),
            needs: intent.needs.to_vec(),
            consumes: intent.consumes.to_vec(),
            pivot: intent.pivot,
            transactional: intent.transactional,
            child: intent.child.map(|run| ChildState { run, recalled: false, gone: false }),
            key: intent.key.clone(),
            intended: at,
            status: StepStatus::Open,
            settled: None,
            forward,
            check: Attempts::default(),
            undo: Attempts::default(),
            doubt: None,
            first_unknown: None,
            neutralise: false,
            consumed_by: None,
            undone: None,
            kept: false,
        })));
        Ok(())
    }

    /// Evidence must come from a completed step that was neither consumed nor withdrawn.
    fn is_evidence(&self, call: CallNumber) -> bool {
        let Some(step) = self.step(call) else { return false };
        step.output().is_some() && step.consumed_by.is_none() && !self.has_lost(call)
    }

    /// Reverts the first attempt, which `step_intended` counted as started, because the step still waits for a permit.
    pub(super) fn queue_step(&mut self, call: CallNumber) -> Result<(), Rejection> {
        let is_latest_call = self.is_latest_call(call);
        let step = self.step_mut(call)?;
        let is_in_first_attempt = step.forward.started == 1 && step.forward.running;
        if !is_latest_call || !is_in_first_attempt {
            return Err("a step can be queued only right after its `step_intended` entry");
        }
        step.forward = Attempts::default();
        Ok(())
    }

    pub(super) fn set_amount(&mut self, call: CallNumber, amount: &Amount) -> Result<(), Rejection> {
        if !self.is_latest_call(call) || self.step(call).is_none() || self.amount(call).is_some() {
            return Err("an amount can be recorded only once, and only for a step that is the latest call");
        }
        self.optional_mut().amounts.push((call, amount.clone()));
        Ok(())
    }

    fn is_latest_call(&self, call: CallNumber) -> bool {
        call.0 as usize + 1 == self.calls.len()
    }

    /// Confirms the effect of a step. The step takes over the obligations of the steps whose evidence it consumes.
    pub(super) fn complete_step(&mut self, call: CallNumber, output: Payload, by: By) -> Result<(), Rejection> {
        let consumes = self.open_step_mut(call)?.consumes.clone();
        // Reject the entry before the first change.
        for consumed in &consumes {
            self.step_mut(*consumed)?;
        }
        let sequence = self.next_sequence();
        let step = self.step_mut(call)?;
        for phase in [Phase::Forward, Phase::Check, Phase::Undo] {
            step.attempts_mut(phase).running = false;
        }
        step.status = StepStatus::Done { output, by };
        step.settled = Some(sequence);
        step.doubt = None;
        for consumed in consumes {
            self.step_mut(consumed)?.consumed_by = Some(call);
            self.reindex(consumed);
        }
        Ok(())
    }

    pub(super) fn fail_step(&mut self, call: CallNumber, error: &StepErrorRecord) -> Result<(), Rejection> {
        let sequence = self.next_sequence();
        let step = self.open_step_mut(call)?;
        if step.running().is_some() {
            return Err("an attempt of the step is still running");
        }
        step.status = StepStatus::Failed { error: error.clone() };
        step.settled = Some(sequence);
        // A `no_undo` step, such as an email, can give up after a timeout and return an error. Its effect may exist.
        let was_in_doubt = step.doubt.take().is_some();
        if was_in_doubt {
            self.update_record(call, |record| record.has_failed_in_doubt = true);
        }
        Ok(())
    }

    pub(super) fn skip_step(&mut self, call: CallNumber) -> Result<(), Rejection> {
        let has_just_settled = self.step(call).is_some_and(|step| step.settled == Some(self.length));
        if !has_just_settled || !self.is_void(call) {
            return Err("a step can be skipped only right after it has failed without an effect");
        }
        self.update_record(call, |record| record.is_skipped = true);
        Ok(())
    }

    /// Consumes a remote service's report about a step.
    ///
    /// A charge times out, and a webhook then reports that it has failed. That ends the doubt, unless a review is open
    /// or the step is already being undone. Any other change to the step comes from the other entries of the same
    /// commit.
    pub(super) fn take_effect_report(&mut self, call: CallNumber, item: u64, applied: bool) -> Result<(), Rejection> {
        let is_in_review = self.open_review().is_some();
        let step = self.step_mut(call)?;
        if !applied && !is_in_review && step.status == StepStatus::Open && !step.is_being_neutralised() {
            step.doubt = None;
        }
        self.inbox_taken.push(item);
        Ok(())
    }

    pub(super) fn identify_failure(&mut self, call: CallNumber, at: Option<Timestamp>, evidence: &str) {
        let failure = ReportedFailure { at, evidence: evidence.to_owned() };
        self.update_record(call, |record| record.reported_failures.push(failure));
    }

    pub(super) fn step_mut(&mut self, call: CallNumber) -> Result<&mut StepState, Rejection> {
        match self.calls.get_mut(call.0 as usize) {
            Some(CallState::Step(step)) => Ok(step),
            _ => Err("there is no such step"),
        }
    }

    fn open_step_mut(&mut self, call: CallNumber) -> Result<&mut StepState, Rejection> {
        let step = self.step_mut(call)?;
        if step.status == StepStatus::Open { Ok(step) } else { Err("the step is settled") }
    }
}

impl StepState {
    pub(super) fn attempts_mut(&mut self, phase: Phase) -> &mut Attempts {
        match phase {
            Phase::Forward => &mut self.forward,
            Phase::Check => &mut self.check,
            Phase::Undo => &mut self.undo,
        }
    }

    /// Rejects a step that was undone, consumed or kept, or is known not to be applied.
    pub(super) fn require_undoable(&self) -> Result<(), Rejection> {
        let is_dealt_with = self.undone.is_some() || self.consumed_by.is_some() || self.kept;
        if is_dealt_with || matches!(self.status, StepStatus::Failed { .. }) {
            return Err("there is nothing left to undo");
        }
        Ok(())
    }

    /// Puts the step in doubt and resets its checks, because earlier checks prove nothing about this attempt.
    pub(super) fn start_doubt(&mut self, at: Timestamp, report: FailureReport) {
        // Its effect commits together with `step_done`, so the journal always shows the outcome.
        if self.transactional {
            return;
        }
        self.doubt = self.doubt.max(Some(at));
        self.first_unknown.get_or_insert_with(|| Box::new(report));
        self.forget_checks();
    }

    /// Resets the checks of the step. Only their numbering continues.
    pub(super) fn forget_checks(&mut self) {
        self.check = Attempts { started: self.check.started, ..Attempts::default() };
    }
}
