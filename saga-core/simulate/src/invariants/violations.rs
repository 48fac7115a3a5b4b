//! The engine opens a review instead of violating a declaration. Such a review shows a mistake in the saga, whatever
//! fault has led to it and however an operator settles it.

use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, detached_by};
use saga_model::decide::State;
use saga_model::journal::{Holder, Run, Violation};
use saga_model::run::{CallNumber, RunId};

/// No run opens a review that reports a violated declaration.
pub(super) fn check_review(context: &Context, runs: &Runs, run: &RunSnapshot) -> Option<String> {
    let violation = under_review(run)?;
    let is_allowed_by_test =
        context.allows_violation_reviews && matches!(violation, Violation::Leftover | Violation::Duplicate);
    if is_allowed_by_test || is_conflict_of_correct_saga(context, runs, run) {
        return None;
    }
    Some(format!("`{}` opens the review `{}`: {}", run.saga, violation.code().name(), run.open_review()?.last.message))
}

/// Whether the run has a `once` conflict that a correct saga can have too.
fn is_conflict_of_correct_saga(context: &Context, runs: &Runs, run: &RunSnapshot) -> bool {
    let Some((holder, is_in_progress)) = holder(run) else { return false };
    // Two callers start a run each for the same invoice.
    if origin(runs, run.id) != origin(runs, holder.run) {
        return true;
    }
    if is_given_up_by_operator(runs, &holder) {
        return true;
    }
    // A fault has delayed the holder, which may yet fail or be undone.
    is_in_progress && !context.chooser.is_happy_path()
}

/// An operator rewinds past a payment, or abandons the child that made it. The payment keeps its claim, and the body
/// then makes the same call again.
fn is_given_up_by_operator(runs: &Runs, holder: &Holder) -> bool {
    let is_rewound = |id, call| runs.by_id(id).is_some_and(|run| run.is_rewound(call));
    let is_given_up = |run: &RunSnapshot| {
        run.row.state == State::Abandoned || run.parent.is_some_and(|parent| is_rewound(parent.run, parent.call))
    };
    is_rewound(holder.run, holder.call) || runs.lineage(holder.run).any(is_given_up)
}

/// Returns the run that a caller or a cron schedule has started, and that has led to this one.
fn origin(runs: &Runs, id: RunId) -> RunId {
    let first = runs.family(id);
    let has_started_it = |run: &&RunSnapshot| {
        let calls = (0..).map(CallNumber).take(run.calls.len());
        calls.filter_map(|call| detached_by(run, call)).any(|(_, started)| started == first)
    };
    match runs.iter().find(has_started_it) {
        Some(starter) => origin(runs, starter.id),
        None => first,
    }
}

/// Returns the violation that the run's open review reports, if any.
pub(super) fn under_review(run: &Run) -> Option<Violation> {
    let review = run.open_review()?;
    let violation = Violation::of(&review.last)?;
    // A step's own error can have the same code. The engine's review of a call is about a leftover or a `once` claim.
    let is_from_engine = review.call.is_none() || run.reviews_a_leftover() || holder(run).is_some();
    if is_from_engine { Some(violation) } else { None }
}

/// Returns the holder that an open `once_conflict` review names, and whether that holder was in progress.
pub(crate) fn holder(run: &Run) -> Option<(Holder, bool)> {
    run.denied_by(run.open_review()?.call?)
}
