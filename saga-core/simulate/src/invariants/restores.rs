//! After a restore, no effect is doubled, and none is left behind or missing unless a person is told.

use crate::backups::Loss;
use crate::context::Context;
use crate::runs::{Runs, signal_waits};
use saga_model::journal::{Phase, Reason};
use saga_model::run::RunId;
use saga_store::ReviewRow;
use saga_store::rules::original_key;

/// Describes an effect that the world has and the journals do not account for, or the reverse.
pub(crate) fn difference(context: &Context, runs: &Runs, loss: &Loss) -> Option<String> {
    let steps = || runs.iter().flat_map(|run| run.steps().map(move |(call, step)| (run, call, step)));
    let is_known = |key: &str| {
        steps().any(|(run, call, step)| {
            let may_exist = step.may_have_an_effect() || step.consumed_by.is_some() || run.has_failed_in_doubt(call);
            may_exist && context.world_key(run, call) == key
        })
    };
    if let Some((_, step)) = loss.calls.iter().find(|(key, _)| context.world.has_effect(key) && !is_known(key)) {
        return Some(format!("the effect of `{step}` from the lost period exists, but no journal has it"));
    }
    let (.., undone) = steps().find(|(run, call, step)| {
        let is_relied_on = step.is_unsettled() && runs.relies_on(run.id, *call) && !step.transactional;
        is_relied_on && !context.has_effect(run, *call) && context.world.was_reverted(&context.world_key(run, *call))
    })?;
    Some(format!("`{}` was undone in the lost period, but the run relies on it", undone.step))
}

/// Finds an effect or an undo that exists twice. No review excuses that.
pub(crate) fn check_doubles(context: &Context, runs: &Runs) -> Option<String> {
    runs.iter().find_map(|run| {
        let count = |call, phase| context.world.count(&context.world.sent_as(&run.key(call, phase)));
        let (call, step) =
            run.steps().find(|(call, _)| count(*call, Phase::Forward).max(count(*call, Phase::Undo)) > 1)?;
        Some(format!("`{}` ({call}) or its undo took effect again after the restore", step.step))
    })
}

/// Returns the keys of the runs that the schedule has started. Those of other runs start with a run's ID.
pub(crate) fn scheduled_keys(context: &Context, runs: &Runs) -> Vec<String> {
    let keys = runs.iter().filter(|_| context.is_scheduled).map(|run| original_key(&run.row.key, run.id));
    keys.filter(|key| key.split_once(':').is_none_or(|(id, _)| id.parse::<RunId>().is_err()))
        .map(str::to_owned)
        .collect()
}

/// Returns whether a review is open, the open recovery lists a run that waits for a signal, or a run is missing
/// altogether. The operator reconciles such a run before finishing the recovery.
pub(crate) fn is_reported(context: &Context, runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> bool {
    let scheduled = scheduled_keys(context, runs);
    if loss.scheduled.iter().any(|key| !scheduled.contains(key)) {
        return true;
    }
    let waits = || runs.iter().any(|run| run.is_forward() && signal_waits(run).next().is_some());
    reviews.iter().any(|review| review.reason != Reason::AnswerWanted) || !loss.is_finished && waits()
}
