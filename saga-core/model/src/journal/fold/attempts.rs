//! Folds the attempts of a step, of its check and of its undo: their starts, and each way in which they can end.
//!
//! An attempt that ends without an answer leaves a request in flight. If it was one of the step itself, it also puts
//! the step in doubt.

use super::Rejection;
use crate::contract::Class;
use crate::exchange::{Code, FailureReport};
use crate::journal::entries::{Look, Phase, SavedCheckpoint};
use crate::journal::state::{
    ConvertedValues, RequestsInFlight, RetryCause, Run, StepState, StepStatus, UnansweredAttempt,
};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// The start of an attempt, and what it records while it runs.
impl Run {
    pub(super) fn start_attempt(
        &mut self,
        call: CallNumber,
        phase: Phase,
        attempt: u32,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        self.validate_attempt(call, phase, attempt)?;
        let step = self.step_mut(call)?;
        let attempts = step.attempts_mut(phase);
        attempts.started = attempt;
        attempts.running = true;
        attempts.again = None;
        attempts.urge = RetryCause::None;
        match phase {
            Phase::Forward => {
                // An operator retries an undo that has had no attempt yet. Up to release 0.1.2, the engine then sent
                // the step instead. In those journals, the undo is no longer due.
                if step.undo.started == 0 {
                    step.neutralise = false;
                    step.undo.urge = RetryCause::None;
                }
                if attempt > 1 {
                    self.update_record(call, |record| record.last_retry = Some(at));
                } else {
                    // The step was queued, and is only sent now. The time in the queue does not count against
                    // `total_timeout`, `expires_after` or the lifetime of the key.
                    step.intended = at;
                }
            }
            Phase::Undo => {
                if step.status == StepStatus::Open {
                    step.neutralise = true;
                }
                self.update_record(call, |record| record.undo_starts.push(at));
            }
            Phase::Check => {}
        }
        if !self.is_in_doubt(call) {
            self.forget_pending(call);
        }
        Ok(())
    }

    fn validate_attempt(&self, call: CallNumber, phase: Phase, attempt: u32) -> Result<(), Rejection> {
        // A charge is in progress when the run starts to unwind. A retry may still ask for its result.
        if phase == Phase::Forward && !self.goes_forward(call) && !self.is_in_doubt(call) {
            return Err("no forward work may begin during an unwind");
        }
        let step = self.step(call).ok_or("there is no such step")?;
        if step.running().is_some() {
            return Err("another attempt of the call is running");
        }
        if phase == Phase::Undo {
            step.require_undoable()?;
        } else {
            // After a restore, a check also confirms that the effect of a completed step still exists.
            let confirms_effect = phase == Phase::Check && step.output().is_some() && self.active_recovery().is_some();
            if step.status != StepStatus::Open && !confirms_effect {
                return Err("the step is settled");
            }
        }
        if attempt != step.attempts(phase).started + 1 {
            return Err("attempts are numbered from 1 without gaps");
        }
        Ok(())
    }

    pub(super) fn convert_values(
        &mut self,
        call: CallNumber,
        phase: Phase,
        values: ConvertedValues,
    ) -> Result<(), Rejection> {
        let step = self.running_mut(call, phase)?;
        let is_retry_in_doubt = phase == Phase::Forward && step.doubt.is_some();
        self.update_record(call, |record| {
            record.was_converted_in_doubt |= is_retry_in_doubt;
            record.conversions.get_or_insert_default()[phase] = values;
        });
        Ok(())
    }

    /// An import saves a checkpoint after 500 of its rows, and is then refused. Those rows exist, so a checkpoint puts
    /// its step in doubt, whatever the attempt then returns. The rules for unknown outcomes decide what follows.
    pub(super) fn save_checkpoint(&mut self, saved: &SavedCheckpoint, at: Timestamp) -> Result<(), Rejection> {
        let message = "the step has saved a checkpoint, so a part of its effect may exist";
        let report = Code::CheckpointSaved.report(Class::Unknown, message);
        self.running_mut(saved.call, Phase::Forward)?.start_doubt(at, report);
        self.update_record(saved.call, |record| record.checkpoint = Some(Box::new(saved.value.clone())));
        Ok(())
    }

    /// Returns the step, if an attempt of this phase is running.
    fn running_mut(&mut self, call: CallNumber, phase: Phase) -> Result<&mut StepState, Rejection> {
        let step = self.step_mut(call)?;
        if step.attempts(phase).running { Ok(step) } else { Err("no such attempt is running") }
    }
}

/// Attempts that have returned.
impl Run {
    /// Folds a failure that counts against the retry policy.
    pub(super) fn fail_attempt(
        &mut self,
        call: CallNumber,
        phase: Phase,
        report: &FailureReport,
        error: &Option<Payload>,
        again_in: Option<Duration>,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        self.running_mut(call, phase)?.attempts_mut(phase).failed += 1;
        self.end_with_failure(call, phase, report, error, again_in, at)
    }

    /// Folds a failure that does not count against the retry policy, such as a 429 with `Retry-After`.
    pub(super) fn defer_attempt(
        &mut self,
        call: CallNumber,
        phase: Phase,
        report: &FailureReport,
        error: &Option<Payload>,
        again_in: Duration,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        self.end_with_failure(call, phase, report, error, Some(again_in), at)?;
        // A service could postpone an undo or a check forever, so `decide` limits their postponements separately.
        if phase != Phase::Forward {
            self.update_record(call, |record| record.postponements.get_or_insert_default()[phase].add(again_in));
        }
        Ok(())
    }

    fn end_with_failure(
        &mut self,
        call: CallNumber,
        phase: Phase,
        report: &FailureReport,
        error: &Option<Payload>,
        again_in: Option<Duration>,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        let step = self.running_mut(call, phase)?;
        let attempts = step.attempts_mut(phase);
        attempts.running = false;
        attempts.lost = 0;
        attempts.again = again_in.map(|delay| at.plus(delay));
        attempts.last = Some(Box::new((report.clone(), error.clone())));
        if phase == Phase::Forward && report.class == Class::Unknown {
            step.start_doubt(at, report.clone());
        } else if phase == Phase::Forward && step.doubt.is_some() {
            // A charge times out, its check cannot tell yet, and its retry is declined. The first request may still
            // have been applied, so the doubt stays. But a new check may be able to tell by now.
            step.forget_checks();
        }
        match (phase, report.class) {
            (_, Class::Unknown) => self.note_unanswered(call, phase, UnansweredAttempt::seen_at(at)),
            (Phase::Forward, Class::Refused) => self.forget_pending(call),
            // The failure proves that this attempt of the undo had no effect.
            (Phase::Undo, _) => self.update_existing_record(call, |record| {
                record.undo_starts.pop();
            }),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn note_own_code(&mut self, call: CallNumber, phase: Phase) -> Result<(), Rejection> {
        let attempts = self.step(call).ok_or("there is no such step")?.attempts(phase);
        let (failure, _) = attempts.last.as_deref().ok_or("it must follow a failure")?.clone();
        self.update_record(call, |record| record.own_failures.get_or_insert_default()[phase] = Some(failure));
        Ok(())
    }

    /// Folds a check that has answered something other than "applied".
    pub(super) fn end_check(
        &mut self,
        call: CallNumber,
        found: Look,
        again_in: Option<Duration>,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        let step = self.running_mut(call, Phase::Check)?;
        step.check.running = false;
        step.check.lost = 0;
        step.check.look = Some(found);
        step.check.failed += 1;
        step.check.last = None;
        step.check.again = again_in.map(|delay| at.plus(delay));
        match found {
            Look::NotApplied => {
                step.doubt = None;
                step.forward.urge = RetryCause::Resend;
                self.update_existing_record(call, |record| record.postponements = None);
            }
            // The service is still working on the request, so its quiet time starts again.
            Look::Pending if step.doubt.is_some() => {
                self.note_unanswered(call, Phase::Forward, UnansweredAttempt::seen_at(at));
                self.update_in_flight(call, |requests| requests.is_found_pending = true);
            }
            Look::CannotTell => self.forget_pending(call),
            Look::Pending | Look::NotYet => {}
        }
        Ok(())
    }

    /// Makes the next attempt due at once, because an operator has asked for that.
    pub(super) fn end_backoff(&mut self, call: CallNumber, phase: Phase, item: u64) -> Result<(), Rejection> {
        // This is the time of the previous entry. A worker folds this one before the store has assigned its time.
        let past = self.updated;
        let attempts = self.step_mut(call)?.attempts_mut(phase);
        let again = attempts.again.ok_or("no further attempt is planned")?;
        attempts.again = Some(again.min(past));
        self.inbox_taken.push(item);
        Ok(())
    }
}

/// Attempts that never returned, because their worker stopped or died.
impl Run {
    pub(super) fn interrupt_attempt(&mut self, call: CallNumber, phase: Phase, at: Timestamp) -> Result<(), Rejection> {
        let message = "the worker was asked to stop before the step answered";
        let report = Code::Interrupted.report(Class::Unknown, message);
        self.running_mut(call, phase)?.drop_attempt(phase, report, at);
        self.note_unanswered(call, phase, UnansweredAttempt::seen_at(at));
        Ok(())
    }

    pub(super) fn lose_attempt(&mut self, call: CallNumber, phase: Phase, at: Timestamp) -> Result<(), Rejection> {
        let step = self.running_mut(call, phase)?;
        step.drop_attempt(phase, worker_lost(), at);
        step.attempts_mut(phase).lost += 1;
        // The journal does not show when the worker died, so the last sign of the attempt is its start.
        let last_seen = self.attempt_start(call, phase).unwrap_or(at);
        self.note_unanswered(call, phase, UnansweredAttempt { last_seen, recorded: at });
        Ok(())
    }

    /// Records that the worker of a lost attempt would have had its lease until `lease_end`.
    pub(super) fn take_over(&mut self, call: CallNumber, phase: Phase, lease_end: Timestamp) -> Result<(), Rejection> {
        let step = self.step_mut(call)?;
        if step.attempts(phase).lost == 0 || step.running().is_some() {
            return Err("it must follow the loss of an attempt");
        }
        // Without the early takeover, the doubt would have started only when the lease expired.
        if phase == Phase::Forward {
            step.doubt = step.doubt.map(|doubt| doubt.max(lease_end));
        }
        self.update_in_flight(call, |requests| {
            requests.lost_lease_end[phase] = requests.lost_lease_end[phase].max(Some(lease_end));
        });
        self.index.has_takeovers = true;
        Ok(())
    }
}

/// Requests in flight.
impl Run {
    /// Records an attempt whose request may still arrive. That of a check or of a transactional step can do no harm.
    pub(super) fn note_unanswered(&mut self, call: CallNumber, phase: Phase, attempt: UnansweredAttempt) {
        if phase != Phase::Check && self.step(call).is_some_and(|step| !step.transactional) {
            self.update_in_flight(call, |requests| requests.unanswered[phase] = Some(attempt));
        }
    }

    /// Records that a check's `Pending` no longer describes the step's request.
    fn forget_pending(&mut self, call: CallNumber) {
        if self.record(call).in_flight.is_some() {
            self.update_in_flight(call, |requests| requests.is_found_pending = false);
        }
    }

    fn update_in_flight(&mut self, call: CallNumber, change: impl FnOnce(&mut RequestsInFlight)) {
        self.update_record(call, |record| change(record.in_flight.get_or_insert_default()));
    }
}

impl StepState {
    /// Ends a lost or interrupted attempt. Its outcome is unknown, and it does not count as a failure.
    fn drop_attempt(&mut self, phase: Phase, report: FailureReport, at: Timestamp) {
        let attempts = self.attempts_mut(phase);
        attempts.running = false;
        attempts.last = Some(Box::new((report.clone(), None)));
        attempts.urge = RetryCause::Repeat;
        if phase == Phase::Forward {
            self.start_doubt(at, report);
        }
    }
}

/// Returns the failure of an attempt that was lost with its worker.
pub(crate) fn worker_lost() -> FailureReport {
    Code::WorkerLost.report(Class::Unknown, "the worker was lost before the step's answer was recorded")
}
