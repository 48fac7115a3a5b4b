//! Failure reports for reviews, and the error that a body receives for a failed step.

use super::Situation;
use crate::contract::Class;
use crate::exchange::{FailureReport, KEY_FORGOTTEN, StepErrorRecord};
use crate::journal::{Phase, StepState};
use crate::run::Timestamp;

pub(super) fn last_failure(step: &StepState) -> FailureReport {
    step.forward.last.as_deref().map_or_else(crate::journal::lost, |(report, _)| report.clone())
}

pub(super) fn key_expired(last: &FailureReport) -> FailureReport {
    let message = format!(
        "the remote service may have forgotten the key of the request and would apply it again: check with that \
         service whether the request took effect ({})",
        last.message
    );
    FailureReport::internal(Class::Unknown, KEY_FORGOTTEN, message)
}

/// Returns the report for an undo that could do harm after a key has expired. `risk` says how.
pub(super) fn undo_key_expired(risk: &str, last: &FailureReport) -> FailureReport {
    let message = format!("{risk}: check the state of the effect at that service before you retry ({})", last.message);
    FailureReport::internal(Class::Unknown, KEY_FORGOTTEN, message)
}

pub(super) fn crash_loop(at: &Situation<'_>, step: &StepState, phase: Phase) -> FailureReport {
    let (lost, last) = (step.attempts(phase).lost, at.run.updated);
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
    FailureReport::internal(Class::Unknown, "worker_lost", message)
}

/// Returns the error that the body receives for a step that was not applied.
pub(super) fn step_error(step: &StepState) -> StepErrorRecord {
    match step.forward.last.as_deref() {
        Some((_, Some(error))) => StepErrorRecord::Failed(error.clone()),
        Some((report, None)) => StepErrorRecord::Unanswered(report.message.clone()),
        None => StepErrorRecord::Unanswered("the step was not sent".to_owned()),
    }
}

/// Returns the report for an effect whose undo window has closed. A late undo could find nothing and report success.
pub(super) fn undo_expired(step: &StepState, expiry: Timestamp) -> FailureReport {
    let message = format!(
        "`{}` could be undone until {expiry}, which has passed: check the state of its effect at the remote service",
        step.step
    );
    FailureReport::internal(Class::Refused, "undo_too_late", message)
}
