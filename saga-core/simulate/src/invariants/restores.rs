//! After a restore, no effect is doubled, left behind or missing unless a person is told.

use crate::backups::Loss;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::journal::{Phase, Reason};
use saga_model::recovery::Concern;
use saga_model::run::RunId;
use saga_store::ReviewRow;

/// Describes each effect that the world has and the journals do not account for, or the reverse. Each comes with the
/// run that answers for it, unless that has yet to start.
pub(crate) fn differences(context: &Context, runs: &Runs, loss: &Loss) -> Vec<(Option<RunId>, String)> {
    let steps = || runs.iter().flat_map(|run| run.steps().map(move |(call, step)| (run, call, step)));
    let is_known = |key: &str| {
        steps().any(|(run, call, step)| {
            let may_exist = step.may_have_an_effect() || step.consumed_by.is_some() || run.has_failed_in_doubt(call);
            may_exist && context.world_key(run, call) == key
        })
    };
    let unknown = loss.calls.iter().filter(|call| context.world.has_effect(&call.key) && !is_known(&call.key));
    let unknown = unknown.map(|call| {
        let run = call.runs.iter().copied().find(|run| runs.by_id(*run).is_some());
        (run, format!("the effect of `{}` from the lost period exists, but no journal has it", call.step))
    });
    let undone = steps().filter(|(run, call, step)| {
        let is_relied_on = step.is_unsettled() && runs.relies_on(run.id, *call) && !step.transactional;
        is_relied_on && !context.has_effect(run, *call) && context.world.was_reverted(&context.world_key(run, *call))
    });
    let describe = |step| format!("`{step}` was undone in the lost period, but the run relies on it");
    unknown.chain(undone.map(|(run, _, step)| (Some(run.id), describe(&step.step)))).collect()
}

/// Describes an effect or an undo that exists twice, for each run that has one.
pub(crate) fn doubles<'a>(context: &Context, runs: &'a Runs) -> impl Iterator<Item = (&'a RunSnapshot, String)> {
    runs.iter().filter_map(|run| {
        let count = |call, phase| context.world.count(&context.world.sent_as(&run.key(call, phase)));
        let (call, step) =
            run.steps().find(|(call, _)| count(*call, Phase::Forward).max(count(*call, Phase::Undo)) > 1)?;
        Some((run, format!("`{}` ({call}) or its undo took effect again after the restore", step.step)))
    })
}

/// Finds an effect or an undo that exists twice. Only an unaware worker may cause one, and its run must be named.
pub(crate) fn check_doubles(context: &Context, runs: &Runs, loss: &Loss) -> Option<String> {
    let is_named = |run: &RunSnapshot| {
        loss.unguarded.contains(&run.id)
            || run.open_review().is_some_and(|review| Concern::of(&review.last) == Some(Concern::Twice))
    };
    doubles(context, runs).find(|(run, _)| !(loss.has_unaware_worker && is_named(run))).map(|(_, double)| double)
}

/// Finds a difference that no open run or review of its own family can still resolve, unless its run is listed.
pub(crate) fn check_differences(context: &Context, runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> Option<String> {
    let is_open = |id: RunId| {
        let mut family = runs.iter().filter(|run| runs.root(run.id) == runs.root(id));
        family.any(|run| run.is_open() || reviews.iter().any(|review| review.run == run.id))
    };
    let is_listed = |id: RunId| runs.lineage(id).any(|run| loss.unguarded.contains(&run.id));
    let is_excused = |run: Option<RunId>| {
        awaits_a_person(runs, reviews, loss) && run.is_none_or(is_open) || run.is_some_and(is_listed)
    };
    differences(context, runs, loss).into_iter().find(|(run, _)| !is_excused(*run)).map(|(_, difference)| difference)
}

/// Returns whether a review is open, or the open recovery lists a run that waits for a signal.
pub(crate) fn awaits_a_person(runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> bool {
    let waits = || runs.iter().any(|run| run.is_forward() && signal_waits(run).next().is_some());
    reviews.iter().any(|review| review.reason != Reason::AnswerWanted) || !loss.is_finished && waits()
}
