//! Failure reports for reviews, and the error that a body receives for a failed step.

use crate::contract::Class;
use crate::decide::{Next, Situation};
use crate::exchange::{Code, FailureReport, StepErrorRecord};
use crate::journal::{Entry, Phase, StepState};
use crate::run::{CallNumber, Timestamp};

/// Writes that the step has failed. The body receives the step's own error, if its last attempt returned one.
pub(crate) fn record_failure(call: CallNumber, step: &StepState) -> Next {
    let error = match step.forward.last.as_deref() {
        Some((_, Some(error))) => StepErrorRecord::Failed(error.clone()),
        Some((report, None)) => StepErrorRecord::Unanswered(report.message.clone()),
        None => StepErrorRecord::Unanswered("the step was not sent".to_owned()),
    };
    Next::Write(vec![Entry::StepFailed { call, error }])
}

/// Returns the last failure of the step itself. If none is recorded, returns the report of a lost worker.
pub(crate) fn last_failure(step: &StepState) -> FailureReport {
    match step.forward.last.as_deref() {
        Some((report, _)) => report.clone(),
        None => crate::journal::worker_lost(),
    }
}

/// Returns the last failure of the step's check or undo, or else that of the step itself.
pub(crate) fn last_failure_in(step: &StepState, phase: Phase) -> FailureReport {
    match step.attempts(phase).last.as_deref() {
        Some((report, _)) => report.clone(),
        None => last_failure(step),
    }
}

/// Returns the report for a step in doubt whose key has expired. `last` is its last failure.
pub(crate) fn key_expired(last: &FailureReport) -> FailureReport {
    let message = format!(
        "the remote service may have forgotten the key of the request and would apply it again: check with that \
         service whether the request took effect ({})",
        last.message
    );
    Code::KeyForgotten.report(Class::Unknown, message)
}

/// Returns the report for an undo that could do harm after a key has expired. `risk` says how.
pub(crate) fn undo_key_expired(risk: &str, last: &FailureReport) -> FailureReport {
    let message = format!("{risk}: check the state of the effect at that service before you retry ({})", last.message);
    Code::KeyForgotten.report(Class::Unknown, message)
}

/// Returns the report for a step, a check or an undo that has lost its worker too often in a row.
pub(crate) fn crash_loop(at: &Situation<'_>, step: &StepState, phase: Phase) -> FailureReport {
    let lost = step.attempts(phase).lost;
    let last = at.run.updated;
    let subject = match phase {
        Phase::Forward => "it",
        Phase::Check => "its check",
        Phase::Undo => "its undo",
    };
    let message = format!(
        "{lost} times in a row a worker was lost while {subject} was running, between {} and {last}: does `{}` crash \
         the process?",
        step.intended, step.step
    );
    Code::WorkerLost.report(Class::Unknown, message)
}

/// Returns the report for an effect whose undo window has closed. A late undo could find nothing and report success.
pub(crate) fn undo_expired(step: &StepState, expiry: Timestamp) -> FailureReport {
    let message = format!(
        "`{}` could be undone until {expiry}, which has passed: check the state of its effect at the remote service",
        step.step
    );
    Code::UndoTooLate.report(Class::Refused, message)
}
