//! What is told of a step that did not come about, or of which nobody knows: to people, and to the body.

use super::Situation;
use crate::contract::Class;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::journal::{Phase, StepState};
use crate::run::Timestamp;

pub(super) fn last_failure(step: &StepState) -> FailureReport {
    step.forward.last.as_deref().map_or_else(crate::journal::lost, |(report, _)| report.clone())
}

/// What a person is told of such an effect.
pub(super) fn forgotten(last: &FailureReport) -> FailureReport {
    let words = "the other side may have forgotten the key of the request, and would carry it out once more";
    FailureReport::internal(
        Class::Unknown,
        "key_forgotten",
        format!("{words}: look there whether it took effect ({})", last.message),
    )
}

/// What a person is told of an attempt whose worker was lost each time: how often, and when.
pub(super) fn crash_loop(at: &Situation<'_>, step: &StepState, phase: Phase) -> FailureReport {
    let (lost, last) = (step.attempts(phase).lost, at.run.updated);
    let what = match phase {
        Phase::Forward => "it",
        Phase::Check => "its check",
        Phase::Undo => "its undo",
    };
    let words = format!(
        "{lost} times in a row a worker was lost while {what} was under way, since {} and the last time before {last}: does `{}` end the process?",
        step.intended, step.step
    );
    FailureReport::internal(Class::Unknown, "worker_lost", words)
}

/// What the body is told of a step that did not come about.
pub(super) fn step_error(step: &StepState) -> StepErrorRecord {
    match step.forward.last.as_deref() {
        Some((_, Some(error))) => StepErrorRecord::Failed(error.clone()),
        Some((report, None)) => StepErrorRecord::Unanswered(report.message.clone()),
        None => StepErrorRecord::Unanswered("the step was not sent".to_owned()),
    }
}

/// What a person is told of an effect whose time for an undo is over: an undo may find nothing to undo, and say that all is well.
pub(super) fn too_late(step: &StepState, over: Timestamp) -> FailureReport {
    let words = format!(
        "`{}` could be undone until {over}, and that is over: look at the other side what became of its effect",
        step.step
    );
    FailureReport::internal(Class::Refused, "undo_too_late", words)
}
