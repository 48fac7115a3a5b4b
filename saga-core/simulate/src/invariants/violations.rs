//! The engine opens a review instead of violating a declaration. Such a review shows a mistake in the saga, whatever
//! fault has led to it and however an operator settles it.

use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, detached_by};
use saga_model::decide::State;
use saga_model::journal::{Holder, Run, Violation};
use saga_model::run::{CallNumber, RunId};

/// Returns the holder that an open `once_conflict` review names, and whether that holder was in progress.
pub(crate) fn holder(run: &Run) -> Option<(Holder, bool)> {
    run.denied_by(run.open_review()?.call?)
}

/// Returns the violation that the run's open review reports, if any.
pub(super) fn under_review(run: &Run) -> Option<Violation> {
    let review = run.open_review()?;
    // A step's own error can have the same code.
    Violation::of(&review.last).filter(|_| review.call.is_none() || run.reviews_a_leftover() || holder(run).is_some())
}

pub(super) fn check(context: &Context, runs: &Runs, run: &RunSnapshot) -> Option<String> {
    let violation = under_review(run)?;
    let is_allowed =
        context.allows_violation_reviews && matches!(violation, Violation::Leftover | Violation::Duplicate);
    if is_allowed || has_external_cause(context, runs, run) {
        return None;
    }
    Some(format!("`{}` opens the review `{}`: {}", run.saga, violation.code(), run.open_review()?.last.message))
}

/// Whether the run has a `once` conflict that a correct saga can have too.
fn has_external_cause(context: &Context, runs: &Runs, run: &RunSnapshot) -> bool {
    let Some((holder, in_progress)) = holder(run) else { return false };
    let is_rewound = |id, call| runs.by_id(id).is_some_and(|run| run.is_rewound(call));
    let is_given_up = |run: &RunSnapshot| {
        run.row.state == State::Abandoned || run.parent.is_some_and(|parent| is_rewound(parent.run, parent.call))
    };
    origin(runs, run.id) != origin(runs, holder.run)
        || is_rewound(holder.run, holder.call)
        || runs.lineage(holder.run).any(is_given_up)
        // A fault has delayed the holder, which may yet fail or be undone.
        || in_progress && !context.chooser.is_happy_path()
}

/// Returns the run that a caller or a cron schedule has started, and that has led to this one.
fn origin(runs: &Runs, id: RunId) -> RunId {
    let first = runs.family(id);
    let has_started_it = |run: &&RunSnapshot| {
        let calls = (0..).map(CallNumber).take(run.calls.len());
        calls.filter_map(|call| detached_by(run, call)).any(|(_, started)| started == first)
    };
    runs.iter().find(has_started_it).map_or(first, |starter| origin(runs, starter.id))
}
