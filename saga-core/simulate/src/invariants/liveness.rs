//! Every open run can make progress: it has a due time, an awaited signal or a review, or it waits for such a run.

use super::exclusive::waits_for_key;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::journal::Reason;
use saga_store::ReviewRow;

/// Whether the run is blocked for a reason outside its journal: another run holds its `exclusive` key, or its family
/// has an open discrepancy review.
pub(crate) fn is_held_by_others(context: &Context, runs: &Runs, run: &RunSnapshot, reviews: &[ReviewRow]) -> bool {
    let is_of_family = |review: &ReviewRow| runs.family(review.run) == runs.family(run.id);
    let has_a_discrepancy = reviews.iter().any(|review| review.reason == Reason::Discrepancy && is_of_family(review));
    waits_for_key(context, runs, run) || has_a_discrepancy && context.has_events
}

/// Finds a stuck run. Must be called only when no run is due.
pub(super) fn check(context: &Context, runs: &Runs, reviews: &[ReviewRow]) -> Option<String> {
    let can_progress = |run: &RunSnapshot| {
        let awaits_a_signal = signal_waits(run).next().is_some();
        let has_a_review = reviews.iter().any(|review| review.run == run.id && review.reason != Reason::Discrepancy);
        run.is_forward() && run.paused().is_none() && awaits_a_signal || has_a_review || context.is_past_last_turn(run)
    };
    let open = || runs.iter().filter(|run| run.is_open());
    let mut alive: Vec<&RunSnapshot> = open().filter(|run| can_progress(run)).collect();
    loop {
        let is_alive = |id| alive.iter().any(|run| run.id == id);
        let waits_for_live_run = |run: &&RunSnapshot| {
            let for_parent = run.waits_for_parent().is_some_and(|parent| is_alive(parent.run));
            let for_child = run.unsettled_steps().filter_map(|(_, step)| step.child).any(|child| {
                is_alive(child.run) && runs.by_id(child.run).is_some_and(|child| child.waits_for_parent().is_none())
            });
            for_parent || for_child || is_held_by_others(context, runs, run, reviews)
        };
        match open().filter(|run| !is_alive(run.id)).find(waits_for_live_run) {
            Some(run) => alive.push(run),
            None => break,
        }
    }
    let stuck = open().find(|run| alive.iter().all(|other| other.id != run.id))?;
    let reason = stuck.row.why.as_deref().unwrap_or(stuck.row.state.name());
    Some(format!("`{}` is open, but has no due time, no awaited signal and no review: {reason}", stuck.saga))
}
