//! No run is left open without anything that could advance it.

use super::exclusive::waits_for_exclusive_key;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::journal::Reason;
use saga_model::run::RunId;
use saga_store::ReviewRow;

/// Each open run waits for a signal or a review, or for another run that does.
///
/// Must be called only when no run is due.
pub(super) fn check_progress(context: &Context, runs: &Runs, reviews: &[ReviewRow]) -> Option<String> {
    let open = || runs.iter().filter(|run| run.is_open());
    let mut live: Vec<RunId> = open().filter(|run| waits_for_input(context, run, reviews)).map(|run| run.id).collect();
    while let Some(run) = open()
        .filter(|run| !live.contains(&run.id))
        .find(|run| waits_for_live_relative(runs, run, &live) || is_held_by_others(context, runs, run, reviews))
    {
        live.push(run.id);
    }
    let stuck = open().find(|run| !live.contains(&run.id))?;
    let reason = stuck.row.why.as_deref().unwrap_or(stuck.row.state.name());
    Some(format!("`{}` is open, but has no due time, no awaited signal and no review: {reason}", stuck.saga))
}

/// Whether a signal or a decision would advance the run. The extra turn that the simulator never executes counts too.
fn waits_for_input(context: &Context, run: &RunSnapshot, reviews: &[ReviewRow]) -> bool {
    let awaits_a_signal = run.is_forward() && run.paused().is_none() && signal_waits(run).next().is_some();
    let has_a_review = reviews.iter().any(|review| review.run == run.id && review.reason != Reason::Discrepancy);
    awaits_a_signal || has_a_review || context.is_past_last_turn(run)
}

/// Whether the run waits for its parent or for a child, and that run is among `live`.
fn waits_for_live_relative(runs: &Runs, run: &RunSnapshot, live: &[RunId]) -> bool {
    if run.waits_for_parent().is_some_and(|parent| live.contains(&parent.run)) {
        return true;
    }
    // A child that has completed waits for this run in turn, so it cannot advance it.
    let is_working = |child: RunId| runs.by_id(child).is_some_and(|child| child.waits_for_parent().is_none());
    run.unsettled_steps()
        .filter_map(|(_, step)| step.child)
        .any(|child| live.contains(&child.run) && is_working(child.run))
}

/// Whether the run is blocked for a reason outside its journal: another run holds its exclusive key, or its family has
/// an open discrepancy review.
pub(super) fn is_held_by_others(context: &Context, runs: &Runs, run: &RunSnapshot, reviews: &[ReviewRow]) -> bool {
    let is_of_family = |review: &ReviewRow| runs.family(review.run) == runs.family(run.id);
    let has_a_discrepancy = reviews.iter().any(|review| review.reason == Reason::Discrepancy && is_of_family(review));
    waits_for_exclusive_key(context, runs, run) || (has_a_discrepancy && context.has_events)
}
