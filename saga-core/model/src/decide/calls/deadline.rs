//! The deadline of an open run. A run keeps the one that it started with, unless the current code declares an earlier
//! one, and one of these is true:
//!
//! - a later version has taken the run over with `continues`;
//! - a step has an undo window (`expires_after`), so the deadline must start the unwind before that closes.
//!
//! The new deadline counts from now, so that a deploy does not cancel all old runs at once. It is capped at the last
//! moment at which the existing effects can be undone.

use crate::decide::{Next, Situation};
use crate::definition::Definition;
use crate::journal::{Entry, Run, StepState};
use crate::run::Timestamp;

/// Returns the entry that shortens the run's deadline, if the rules above call for one.
pub(crate) fn shorten(at: &Situation<'_>) -> Option<Next> {
    let run = at.run;
    let declared = at.definition.deadline?;
    let began = run.delayed_until.unwrap_or(run.started);
    let is_early_enough = run.deadline.is_some_and(|current| current <= began.plus(declared));
    if is_early_enough || !follows_current_code(at) || !may_get_new_deadline(run) {
        return None;
    }

    let mut until = at.now.max(began).plus(declared);
    for (_, step) in run.unsettled_steps() {
        if let Some(last_moment) = last_moment_to_undo(at.definition, step) {
            until = until.min(last_moment);
        }
    }
    // An earlier decision has already shortened the deadline, and counting from now would extend it again.
    if run.deadline.is_some_and(|current| current <= until) {
        return None;
    }
    Some(Next::Write(vec![Entry::DeadlineSet { until }]))
}

/// Returns whether the deadline of the current code applies to a run that started with another.
fn follows_current_code(at: &Situation<'_>) -> bool {
    let is_continued = at.run.version != at.definition.version;
    is_continued || at.definition.undone_within().is_some()
}

/// Returns whether a deadline could still stop the run's forward work. A run that catches up after a restore keeps its
/// deadline until it has caught up.
fn may_get_new_deadline(run: &Run) -> bool {
    run.is_body_running() && !run.past_pivot() && run.active_recovery().is_none()
}

/// Returns the last time at which the undo of a step or a child can start, if it has an undo window.
fn last_moment_to_undo(definition: &Definition, step: &StepState) -> Option<Timestamp> {
    let mut kinds = definition.nodes.iter().map(|node| node.kind);
    let kind = kinds.find(|kind| kind.contract().is_some_and(|contract| contract.name == step.step))?;
    Some(step.intended.plus(kind.undone_within()?))
}

/// Returns the deadline at which a waiting run must wake. Past the pivot there is none, because the run cannot unwind.
pub(crate) fn in_force(run: &Run) -> Option<Timestamp> {
    if run.past_pivot() { None } else { run.deadline }
}
